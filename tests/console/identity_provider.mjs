// An OpenID provider on loopback, for the test of single sign-on: node identity_provider.mjs MODULES PORT REDIRECT_URL
// Whoever types a mail address into its form is that person.
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';

const [modules, port, redirect] = process.argv.slice(2);
const { default: Provider } = await import(`${modules}/oidc-provider/lib/index.js`);
const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: [{ client_id: 'console', client_secret: 'secret-of-the-client', redirect_uris: [redirect] }],
  claims: { email: ['email', 'email_verified'], profile: ['name'] },
  conformIdTokenClaims: false,
  features: { devInteractions: { enabled: false } },
  findAccount: (_, id) => ({ accountId: id, claims: () => ({ sub: id, email: id, email_verified: true }) }),
});
const serveProvider = provider.callback();

createServer(async (request, response) => {
  if (!request.url.startsWith('/interaction/')) return serveProvider(request, response);
  if (request.method === 'GET') {
    response.setHeader('Content-Type', 'text/html');
    return response.end('<h1>Company login</h1><form method="post"><input name="mail"></form>');
  }
  const accountId = new URLSearchParams(await text(request)).get('mail');
  const grant = new provider.Grant({ accountId, clientId: 'console' });
  grant.addOIDCScope('openid email profile');
  await provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId: await grant.save() } });
}).listen(port, '127.0.0.1');

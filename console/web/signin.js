// Signing in with a personal login or a shared token, and signing out.
import { lastSeen, notice, post, proof, session, token } from './api.js';
import { announce, h, showLoading } from './ui.js';

const input = (title, props) => h('label', {}, h('span', {}, title), h('input', { required: true, ...props }));
const problem = (text) => h('p', { class: 'status critical', role: 'alert' }, text);

// The page is loaded again, so that nothing which the previous user has seen stays in its memory.
function personForm(ended, offersToStay) {
  const onsubmit = async (event) => {
    event.preventDefault();
    const form = event.target,
      { user, password, stay } = form.elements;
    showLoading(true);
    try {
      const answer = await post('login', { user: user.value.trim(), password: password.value, stay: stay?.checked });
      session.set(answer.token);
      if (stay?.checked && !answer.stays) notice.set('This login cannot stay signed in. It lasts 12 hours.');
      // The address of a link stays, but not the page on which another user has left off.
      if (lastSeen.get().endsWith(` ${location.hash}`) && lastSeen.get() !== `${user.value.trim()} ${location.hash}`)
        history.replaceState(null, '', '#/');
      location.reload();
    } catch (error) {
      showLoading(false);
      form.querySelector('[role=alert]').textContent = error.message;
      password.value = '';
      password.focus();
    }
  };
  return h(
    'form',
    { class: 'sign-in', onsubmit },
    h('h1', {}, 'Sign in'),
    h('p', {}, 'What you view, download and change here is recorded.'),
    problem(ended && 'Your session has ended.'),
    input('User', { name: 'user', autocomplete: 'username', autocapitalize: 'none' }),
    input('Password', { name: 'password', type: 'password', autocomplete: 'current-password' }),
    offersToStay && h('label', { class: 'stay' }, h('input', { type: 'checkbox', name: 'stay' }), 'Stay signed in for 30 days'),
    h('button', { type: 'submit' }, 'Sign in'),
  );
}

function tokenForm(alone, done) {
  const onsubmit = (event) => {
    event.preventDefault();
    token.set(event.target.elements.token.value.trim());
    done();
  };
  return h(
    'form',
    { class: 'sign-in', onsubmit },
    alone ? h('h1', {}, 'Sign in') : h('h2', {}, 'Or use a shared token'),
    h(
      'p',
      {},
      'The token is in the file that the console was given as ',
      h('code', {}, '--token-file'),
      ' or ',
      h('code', {}, '--events-token-file'),
      '. Closing this tab signs you out.',
    ),
    token.get() && problem('That token is wrong.'),
    input('Token', { name: 'token', type: 'password', autocomplete: 'off', pattern: '[ -~]+' }),
    h('button', { type: 'submit' }, alone ? 'Sign in' : 'Use the token'),
  );
}

// Safari forgets the token after a week without a visit. Returns whether the console has given it back.
export async function resume(refusal) {
  if (!refusal?.saves_sessions || proof()) return false;
  const answer = await post('resume').catch(() => null);
  if (answer) session.set(answer.token);
  return Boolean(answer);
}

// `answer` is that of the refusal. A proxy whose own session has ended sends none.
export function signIn(main, answer, done) {
  if (main.querySelector('.sign-in') && !token.get() && !session.get()) return;
  const forms = answer
    ? [
        answer.takes_logins && personForm(session.get(), answer.saves_sessions),
        answer.takes_tokens && tokenForm(!answer.takes_logins, done),
      ]
    : h('div', { class: 'sign-in' }, h('h1', {}, 'Your session has ended'), h('p', {}, 'Reload the page to sign in again.'));
  main.replaceChildren(h('div', {}, forms));
  token.set('');
  session.set('');
  main.querySelector('input')?.focus();
}

// A saved session that the console has not ended would come back by its cookie, so the page must not pretend.
export async function signOut() {
  showLoading(true);
  token.set(''); // so that the request ends the session which another tab may have begun
  const failure = await post('logout').then(
    () => null,
    (error) => error,
  );
  if (failure && session.get().startsWith('saved-')) {
    showLoading(false);
    return announce(`You are still signed in. ${failure.message}`);
  }
  session.set('');
  history.replaceState(null, '', '#/');
  location.reload();
}

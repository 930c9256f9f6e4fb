// What people call their buildings and devices, and each site's zone. Answers bring those that they mention.
const names = new Map(),
  zones = new Map(),
  devices = new Map();

export function learnNames({ site_names = {}, site_zones = {}, device_names = {} }) {
  for (const [site, name] of Object.entries(site_names)) names.set(site, name);
  for (const [site, zone] of Object.entries(site_zones)) zones.set(site, zone);
  for (const [key, name] of Object.entries(device_names)) devices.set(key, name);
}

export const siteZone = (site) => zones.get(site);

// "Freezer, Kitchen", if anybody has named it.
export const deviceName = (key) => devices.get(key);

// `labels` are the site's present ones, if they are at hand.
export const siteName = (site, labels) => (labels ? labels.name || labels.address : names.get(site)) || site;

// A device's key, "b-105/hall", as "hall (Sports hall)" if its building has a name.
export const keyText = (key, site) =>
  siteName(site) !== site && key.startsWith(`${site}/`) ? `${key.slice(site.length + 1)} (${siteName(site)})` : key;

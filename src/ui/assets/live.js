// Keeps the page current. The member sends a version twice a second; when it is a new one, the page is read again.

const SILENT_MS = 6000; // Without an event for this long, what is shown counts as unknown.
const AGE_MS_MAX = 15000; // Ages, addresses and what hosts have change without a new version.
const READ_MS_MAX = 70000;
const UNSEEN_MS = 3000;

const main = document.querySelector("main");
const now = () => performance.now();
let events = null;
let heard = now();
let read = now();
let earliest = 0;
let isLost = false;
const changed = new WeakMap(); // When a form last came to mean something else.

// Changes only what differs, so that focus, scrolling and what is being typed stay.
function patch(old, fresh) {
  if (old.isEqualNode(fresh)) return;
  if (old.nodeType !== Node.ELEMENT_NODE || old.nodeName !== fresh.nodeName || old.id !== fresh.id) {
    return old.replaceWith(fresh);
  }
  if (old.type === "hidden") changed.set(old.form, now());
  for (const { name } of [...old.attributes]) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  const children = [...fresh.childNodes];
  const wanted = new Set(children.map((child) => child.id));
  for (const child of [...old.children]) if (child.id && !wanted.has(child.id)) child.remove();
  const kept = new Set([...old.children].map((child) => child.id));
  children.forEach((child, at) => {
    const present = old.childNodes[at];
    if (!present || (child.id && !kept.has(child.id))) old.insertBefore(child, present ?? null);
    else patch(present, child);
  });
  while (old.childNodes.length > children.length) old.lastChild.remove();
}

function setLost(lost) {
  document.getElementById("live").textContent = lost ? "Not live" : "Live";
  if (lost === isLost) return;
  isLost = lost;
  document.body.classList.toggle("lost", lost);
  document.getElementById("connection").textContent = lost
    ? "This member does not answer: what follows is old. The page goes on by itself when it is back."
    : "";
  if (!lost) return;
  for (const state of main.querySelectorAll(".state")) Object.assign(state, { className: "state unknown", textContent: "unknown" });
  for (const button of main.querySelectorAll("button")) button.disabled = true;
  const hero = main.querySelector(".hero");
  if (!hero) return;
  hero.className = "heading hero unknown";
  hero.firstChild.textContent = "The state of the cluster is unknown.";
}

async function refresh() {
  const begun = now();
  if (begun < earliest) return;
  earliest = Infinity;
  try {
    const response = await fetch(location.href, { signal: AbortSignal.timeout(READ_MS_MAX) });
    const fresh = new DOMParser().parseFromString(await response.text(), "text/html").querySelector("main");
    // The session has ended, or this has become a page that stands still.
    if (!fresh.dataset.version) return location.reload();
    patch(main, fresh);
    read = heard = now();
    setLost(false);
  } catch {
    setLost(true);
  }
  // A page that is slow to make is asked for less often.
  earliest = now() + Math.min(3 * (now() - begun), 5000);
}

// Browsers open few connections to one host, so a hidden page gives up its own.
function listen() {
  events?.close();
  events = document.hidden ? null : new EventSource("/ui/events");
  heard = now();
  events?.addEventListener("message", ({ data }) => {
    heard = now();
    const pause = Number(main.querySelector("[data-pause-ms]")?.dataset.pauseMs ?? 0);
    const due = data === main.dataset.version ? Math.max(pause, AGE_MS_MAX) : pause;
    if (isLost || heard - read >= due) refresh();
    else setLost(false);
  });
  events?.addEventListener("error", refresh);
}

function tick() {
  if (events && now() - heard > SILENT_MS) {
    setLost(true);
    listen();
  }
  for (const timer of main.querySelectorAll("[data-left-ms]")) {
    timer.textContent = `${Math.max(0, Math.ceil((timer.dataset.leftMs - (now() - read)) / 1000))} s`;
  }
}

document.addEventListener("submit", (event) => {
  const isUnseen = now() - (changed.get(event.target) ?? -Infinity) < UNSEEN_MS;
  if (isUnseen && !confirm("This has changed a moment ago. Go on with what the page shows now?")) event.preventDefault();
});

// What an action has done is said once.
if (location.search.startsWith("?done=")) history.replaceState(null, "", location.pathname);
if (main.dataset.version) {
  listen();
  document.addEventListener("visibilitychange", listen);
  setInterval(tick, 250);
}

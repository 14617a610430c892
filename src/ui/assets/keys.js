// The keys that `?` lists. Each returns whether it had something to do; if not, the browser keeps the key.

const ROWS = "main tbody th a, main article h2 a, .timeline a";

function step(by) {
  const rows = [...document.querySelectorAll(ROWS)];
  const row = rows[rows.indexOf(document.activeElement) + by];
  row?.focus();
  return row;
}

function use(selector, verb) {
  const element = document.querySelector(selector);
  element?.[verb]();
  return element;
}

// A table with the focus scrolls sideways instead.
const turn = (link) => !document.activeElement.matches(".table") && use(link, "click");

const KEYS = {
  "/": () => use("[type=search]", "focus"),
  "?": () => use("#keys", "togglePopover"),
  ArrowDown: () => step(1),
  ArrowUp: () => step(-1),
  ArrowRight: () => turn("[rel=next]"),
  ArrowLeft: () => turn("[rel=prev]"),
};

document.addEventListener("keydown", (event) => {
  const { key, target } = event;
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  if (key === "Escape") target.blur();
  const isTyping = target.matches("input, select") && !(target.type === "search" && key === "ArrowDown");
  if (!isTyping && KEYS[key]?.()) event.preventDefault();
});

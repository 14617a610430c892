// Connects the terminal of the page to a program in an instance. Its output only ever becomes text nodes.

import { Backlog } from "./backlog.js";
import { Screen } from "./screen.js";

const SCROLLBACK_MAX = 1000;
const [COLOUR, BACKGROUND] = ["#dde4df", "#0d1210"];
const PALETTE = "1b2420 f47067 6fd09c edb95e 6ca8f0 d49bf0 5fd0d8 dde4df 7d8b83 ff968c 96e6b8 f7d68c 9cc6fa e6befa 94e6ec ffffff".split(" ");
const ARROWS = { ArrowUp: "A", ArrowDown: "B", ArrowRight: "C", ArrowLeft: "D", Home: "H", End: "F" };
const NUMBERED = { Insert: 2, Delete: 3, PageUp: 5, PageDown: 6, F5: 15, F6: 17, F7: 18, F8: 19, F9: 20, F10: 21 };
const KEYS = { Enter: "\r", Backspace: "\x7f", Tab: "\t", Escape: "\x1b", F1: "\x1bOP", F2: "\x1bOQ", F3: "\x1bOR", F4: "\x1bOS" };

const [form, status, view, keyboard] = ["connect", "terminal-status", "screen", "keyboard"].map((id) => document.getElementById(id));
const button = form.querySelector("button");
const [past, present] = [view.appendChild(document.createElement("div")), view.appendChild(document.createElement("div"))];
let screen = null;
let sockets = null;
let isDrawn = true;

function colour(value) {
  if (Array.isArray(value)) return `rgb(${value.join(" ")})`;
  if (value < 16) return `#${PALETTE[value]}`;
  if (value >= 232) return colour(Array(3).fill(8 + 10 * (value - 232)));
  return colour([36, 6, 1].map((step) => Math.floor((value - 16) / step) % 6).map((level) => level && 55 + 40 * level));
}

function paint({ style }, pen) {
  const colours = [pen.colour, pen.background].map((value) => (value === undefined ? "" : colour(value)));
  [style.color, style.backgroundColor] = pen.inverse ? [colours[1] || BACKGROUND, colours[0] || COLOUR] : colours;
  if (pen.bold) style.fontWeight = "bold";
  if (pen.italic) style.fontStyle = "italic";
  if (pen.underline) style.textDecoration = "underline";
  if (pen.faint || pen.hidden) style.opacity = pen.hidden ? 0 : 0.7;
}

function row(cells, cursor) {
  const element = document.createElement("div");
  let [span, pen] = [null, null];
  cells.forEach((cell, x) => {
    const classes = [cell.isWide && "wide", x === cursor && "cursor"].filter(Boolean);
    if (cell.pen !== pen || classes.length) {
      span = element.appendChild(document.createElement("span"));
      span.classList.add(...classes);
      paint(span, cell.pen);
      pen = classes.length ? null : cell.pen;
    }
    span.textContent += cell.text;
  });
  return element;
}

// Only rows that differ are replaced, so that a selection stays.
function draw() {
  isDrawn = true;
  const follows = view.scrollHeight - view.scrollTop - view.clientHeight < 20;
  past.append(...screen.scrolledOut.splice(0).map((cells) => row(cells)));
  while (past.children.length > SCROLLBACK_MAX) past.firstChild.remove();
  screen.lines.forEach((cells, y) => {
    const fresh = row(cells, sockets && y === screen.y && screen.modes.has(25) ? screen.x : -1);
    if (!present.children[y]) present.append(fresh);
    else if (!present.children[y].isEqualNode(fresh)) present.children[y].replaceWith(fresh);
  });
  while (present.children.length > screen.rows) present.lastChild.remove();
  if (follows) view.scrollTop = view.scrollHeight;
}

function drawSoon() {
  if (isDrawn) requestAnimationFrame(draw);
  isDrawn = false;
}

function size() {
  const probe = view.appendChild(document.createElement("span"));
  probe.textContent = "0".repeat(100);
  const width = probe.getBoundingClientRect().width / 100;
  probe.remove();
  const height = parseFloat(getComputedStyle(view).lineHeight);
  return [Math.max(2, Math.floor(view.clientWidth / width)), Math.max(2, Math.floor(view.clientHeight / height))];
}

// An empty text message would end the program's input, so all input is binary.
function send(text) {
  if (sockets?.data.readyState === WebSocket.OPEN) sockets.data.send(new TextEncoder().encode(text));
}

function type(text) {
  send(text);
  view.scrollTop = view.scrollHeight;
}

async function json(address, options) {
  const response = await fetch(address, { ...options, headers: { accept: "application/json" } });
  const answer = await response.json();
  if (!response.ok) throw new Error(answer.error);
  return answer;
}

// Returns how the program has ended.
async function run() {
  const [width, height] = size();
  const body = new URLSearchParams([...new FormData(form), ["width", width], ["height", height]]);
  const { operation, data, control } = await json(form.action, { method: "POST", body });
  const open = (secret) => new WebSocket(`wss://${location.host}${form.dataset.socket}?${new URLSearchParams({ operation, secret })}`);
  sockets = { data: open(data), control: open(control) };
  const own = (screen = new Screen(width, height, send));
  const backlog = new Backlog((text) => {
    own.write(text);
    drawSoon();
  });
  sockets.data.binaryType = "arraybuffer";
  sockets.data.onmessage = ({ data: bytes }) => typeof bytes !== "string" && backlog.add(new Uint8Array(bytes));
  sockets.data.onopen = () => {
    status.textContent = "Connected.";
    keyboard.focus();
    drawSoon();
  };
  await new Promise((closed) => (sockets.data.onclose = closed));
  try {
    return (await json(`/ui/terminal-end/${encodeURIComponent(operation)}`)).message;
  } finally {
    sockets.control.close();
    sockets = null;
    drawSoon();
  }
}

// What a key sends; nothing for those that type a character, and for those that the browser keeps.
function sequence({ key, ctrlKey, altKey, shiftKey, metaKey }) {
  if (metaKey || (shiftKey && (ctrlKey || key === "Tab" || key === "Insert"))) return undefined;
  if (ARROWS[key]) return `\x1b${ctrlKey ? "[1;5" : screen.modes.has(1) ? "O" : "["}${ARROWS[key]}`;
  if (NUMBERED[key]) return `\x1b[${NUMBERED[key]}~`;
  if (ctrlKey && !altKey && /^[ @-_a-z]$/.test(key)) return String.fromCharCode(key.charCodeAt(0) & 31);
  if (altKey && !ctrlKey && /^[a-z.]$/.test(key)) return `\x1b${key}`;
  return KEYS[key];
}

function typeText({ isComposing }) {
  if (isComposing || !keyboard.value) return;
  type(keyboard.value);
  keyboard.value = "";
}

form.addEventListener("submit", async (event) => {
  event.preventDefault();
  button.disabled = true;
  status.textContent = "Connecting…";
  status.textContent = await run().catch((error) => `Not connected: ${error.message}`);
  button.disabled = false;
});

keyboard.addEventListener("keydown", (event) => {
  event.stopPropagation();
  const text = sockets && !event.isComposing && sequence(event);
  if (!text) return;
  event.preventDefault();
  type(text);
});
keyboard.addEventListener("input", typeText);
keyboard.addEventListener("compositionend", typeText);
keyboard.addEventListener("paste", (event) => {
  event.preventDefault();
  // An escape character in the text could end the brackets early.
  const text = event.clipboardData.getData("text").replaceAll("\x1b", "").replace(/\r?\n/g, "\r");
  type(screen?.modes.has(2004) ? `\x1b[200~${text}\x1b[201~` : text);
});
view.addEventListener("click", () => getSelection().isCollapsed && keyboard.focus());

new ResizeObserver(() => {
  if (sockets?.control.readyState !== WebSocket.OPEN) return;
  const [width, height] = size();
  screen.resize(width, height);
  sockets.control.send(JSON.stringify({ command: "window-resize", args: { width: `${width}`, height: `${height}` } }));
  drawSoon();
}).observe(view);
button.disabled = false;

// Output that the screen has not read yet. A browser cannot slow a websocket down, so a program can write faster than the screen
// reads. The oldest part of such a flood is dropped: it would leave the scrollback before anybody saw it.

const BYTES_MAX = 1 << 20;
const PIECE_BYTES = 1 << 14;
const SLICE_MS = 15; // Keys and frames get their turn after this time.
const CANCEL = "\x18"; // Ends a control sequence whose rest was dropped.

export class Backlog {
  #pieces = [];
  #bytes = 0;
  #decoder = new TextDecoder();
  #hasGap = false;

  // `read` gets the output as text.
  constructor(read) {
    this.read = read;
  }

  add(bytes) {
    if (!this.#pieces.length) setTimeout(() => this.#drain());
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) this.#pieces.push(bytes.subarray(at, at + PIECE_BYTES));
    this.#bytes += bytes.length;
    while (this.#bytes > BYTES_MAX) {
      this.#take();
      this.#hasGap = true;
    }
  }

  #take() {
    this.#bytes -= this.#pieces[0].length;
    return this.#pieces.shift();
  }

  #drain() {
    const end = performance.now() + SLICE_MS;
    while (this.#pieces.length && performance.now() < end) {
      this.read((this.#hasGap ? CANCEL : "") + this.#decoder.decode(this.#take(), { stream: true }));
      this.#hasGap = false;
    }
    if (this.#pieces.length) setTimeout(() => this.#drain());
  }
}

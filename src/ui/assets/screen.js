// The screen of a terminal: the part of xterm's control sequences that shells, pagers and editors use. It touches no page.
// A guest writes its input, so every count is bounded by the size of the screen.

const SCROLLBACK_MAX = 1000;
const PARAMETERS_MAX = 64;
const MARKS_MAX = 8; // Code units in one cell.
const PLAIN = Object.freeze({});
const MARK = /[\p{Mn}\p{Me}\p{Cf}]/u;
const WIDE = /[\p{Emoji_Presentation}\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6\u{20000}-\u{3fffd}]/u;
const LINE_DRAWING = { j: "┘", k: "┐", l: "┌", m: "└", n: "┼", q: "─", t: "├", u: "┤", v: "┴", w: "┬", x: "│", a: "▒", "`": "◆", "~": "·" };
const STYLES = { 1: "bold", 2: "faint", 3: "italic", 4: "underline", 7: "inverse", 8: "hidden" };

const clamp = (value, low, high) => Math.max(low, Math.min(value, high));

export class Screen {
  scrolledOut = []; // Lines that have left the top, until the page takes them.
  #state = this.#text;
  #parameters = "";

  // `reply` gets the answers to the program's queries.
  constructor(columns, rows, reply) {
    Object.assign(this, { columns, rows, reply });
    this.#reset();
  }

  write(text) {
    for (const character of text) this.#state(character);
  }

  resize(columns, rows) {
    while (this.y >= rows) {
      this.#keep(this.lines.shift());
      this.y--;
    }
    Object.assign(this, { columns, rows, top: 0, bottom: rows - 1 });
    const fit = (lines) => Array.from({ length: rows }, (_, y) => this.#blanks(columns, PLAIN).map((blank, x) => lines[y]?.[x] ?? blank));
    this.lines = fit(this.lines);
    this.mainLines &&= fit(this.mainLines);
    this.#move(this.x, this.y);
  }

  #reset() {
    Object.assign(this, { x: 0, y: 0, top: 0, bottom: this.rows - 1, pen: PLAIN, saved: { x: 0, y: 0, pen: PLAIN } });
    Object.assign(this, { mainLines: null, isAtEnd: false, inserts: false, draws: false, last: " " });
    this.modes = new Set([7, 25]); // DEC's private modes: 1 cursor keys, 7 wrapping, 25 cursor, 2004 bracketed paste.
    this.lines = this.#blankLines(this.rows);
  }

  // The states of the parser.

  #text(character) {
    if (character === "\x1b") this.#state = this.#escape;
    else if (character < " " || (character >= "\x7f" && character < "\xa0")) this.#control(character);
    else this.#print((this.draws && LINE_DRAWING[character]) || character);
  }

  #escape(character) {
    this.#state = this.#text;
    this.#parameters = "";
    if (character === "[") this.#state = this.#sequence;
    else if ("]PX^_".includes(character)) this.#state = this.#string;
    else if (character === "(") this.#state = (set) => Object.assign(this, { draws: set === "0" }).#resume();
    else if (character >= " " && character <= "/") this.#state = this.#resume;
    else if (character === "\x1b") this.#state = this.#escape;
    else if (character === "7") this.#save();
    else if (character === "8") this.#restore();
    else if (character === "D") this.#lineFeed();
    else if (character === "E") this.write("\r\n");
    else if (character === "M") this.y === this.top ? this.#scroll(this.top, -1) : this.#move(this.x, this.y - 1);
    else if (character === "c") this.#reset();
  }

  #resume() {
    this.#state = this.#text;
  }

  // Titles, links and requests for the clipboard are dropped.
  #string(character) {
    if (character === "\x07" || character === "\x18") this.#resume();
    else if (character === "\x1b") this.#state = this.#escape;
  }

  #sequence(character) {
    if (character < " ") return character === "\x18" ? this.#resume() : this.#text(character);
    if (character < "@") return void (this.#parameters = (this.#parameters + character).slice(0, PARAMETERS_MAX));
    this.#resume();
    const [, isPrivate, list] = /^(\??)([\d;:]*)$/.exec(this.#parameters) ?? [];
    if (list === undefined) return;
    const numbers = list.split(";").map((number) => parseInt(number) || 0);
    if (!isPrivate) this.#command(character, numbers);
    else if ("hl".includes(character)) for (const mode of numbers) this.#setMode(mode, character === "h");
  }

  // What the characters and sequences do.

  #control(character) {
    if (character === "\r") this.#move(0, this.y);
    else if ("\n\v\f".includes(character)) this.#lineFeed();
    else if (character === "\b") this.#move(this.x - 1, this.y);
    else if (character === "\t") this.#move((this.x | 7) + 1, this.y);
  }

  #print(character) {
    // Nearly all output is ASCII in the middle of a line.
    if (character < "\x7f" && !this.inserts && this.x + 1 < this.columns) {
      this.lines[this.y][this.x++] = { text: character, pen: this.pen, isWide: false };
      this.last = character;
      return;
    }
    if (MARK.test(character)) {
      const [line, x] = [this.lines[this.y], Math.max(0, this.isAtEnd ? this.x : this.x - 1)];
      return void (line[x] = { ...line[x], text: (line[x].text + character).slice(0, MARKS_MAX) });
    }
    const width = WIDE.test(character) ? 2 : 1;
    if ((this.isAtEnd || this.x + width > this.columns) && this.modes.has(7)) this.write("\r\n");
    const cells = [{ text: character, pen: this.pen, isWide: width === 2 }, { text: "", pen: this.pen }];
    this.#splice(this.x, this.inserts ? 0 : width, cells.slice(0, width));
    const isAtEnd = this.x + width >= this.columns;
    this.#move(this.x + width, this.y);
    Object.assign(this, { isAtEnd, last: character });
  }

  #command(final, numbers) {
    const { x, y, columns, rows, top, bottom } = this;
    const count = clamp(numbers[0], 1, Math.max(columns, rows));
    const isInRegion = y >= top && y <= bottom;
    const up = Math.max(y - count, y >= top ? top : 0);
    const down = Math.min(y + count, y <= bottom ? bottom : rows);
    const commands = {
      "@": () => this.#splice(x, 0, this.#blanks(count)),
      A: () => this.#move(x, up),
      B: () => this.#move(x, down),
      C: () => this.#move(x + count, y),
      D: () => this.#move(x - count, y),
      E: () => this.#move(0, down),
      F: () => this.#move(0, up),
      G: () => this.#move(count - 1, y),
      H: () => this.#move((numbers[1] || 1) - 1, count - 1),
      J: () => this.#eraseScreen(numbers[0]),
      K: () => this.#eraseLine(numbers[0]),
      L: () => isInRegion && this.#scroll(y, -count),
      M: () => isInRegion && this.#scroll(y, count),
      P: () => this.#splice(x, count, []),
      S: () => this.#scroll(top, count),
      T: () => this.#scroll(top, -count),
      X: () => this.#splice(x, count, this.#blanks(count)),
      Z: () => this.#move((Math.ceil(x / 8) - count) * 8, y),
      b: () => this.write(this.last.repeat(count)),
      c: () => this.reply("\x1b[?1;2c"),
      d: () => this.#move(x, count - 1),
      f: () => commands.H(),
      h: () => numbers.includes(4) && (this.inserts = true),
      l: () => numbers.includes(4) && (this.inserts = false),
      m: () => (this.pen = restyled(this.pen, numbers)),
      n: () => numbers[0] === 6 && this.reply(`\x1b[${y + 1};${x + 1}R`),
      r: () => this.#setRegion(count - 1, Math.min(numbers[1] || rows, rows) - 1),
      s: () => this.#save(),
      u: () => this.#restore(),
    };
    commands[final]?.();
  }

  #setMode(mode, isOn) {
    if ([1, 7, 25, 2004].includes(mode)) return void (isOn ? this.modes.add(mode) : this.modes.delete(mode));
    // The alternate screen, on which editors draw.
    if (![47, 1047, 1049].includes(mode) || isOn === Boolean(this.mainLines)) return;
    if (isOn) this.mainCursor = [this.x, this.y];
    else if (mode === 1049) this.#move(...this.mainCursor);
    [this.lines, this.mainLines] = isOn ? [this.#blankLines(this.rows), this.lines] : [this.mainLines, null];
  }

  #setRegion(top, bottom) {
    if (top < bottom) Object.assign(this, { top, bottom }).#move(0, 0);
  }

  #save() {
    this.saved = { x: this.x, y: this.y, pen: this.pen };
  }

  #restore() {
    this.pen = this.saved.pen;
    this.#move(this.saved.x, this.saved.y);
  }

  #move(x, y) {
    Object.assign(this, { x: clamp(x, 0, this.columns - 1), y: clamp(y, 0, this.rows - 1), isAtEnd: false });
  }

  #lineFeed() {
    if (this.y !== this.bottom) return this.#move(this.x, this.y + 1);
    if (this.top === 0) this.#keep(this.lines[0]);
    this.#scroll(this.top, 1);
  }

  #keep(line) {
    if (!this.mainLines && this.scrolledOut.push(line) > SCROLLBACK_MAX) this.scrolledOut.shift();
  }

  // Moves the lines between `from` and the bottom of the region up, or down for a negative count.
  #scroll(from, count) {
    const blanks = this.#blankLines(Math.min(Math.abs(count), this.bottom + 1 - from));
    const end = this.bottom + 1 - blanks.length;
    this.lines.splice(count > 0 ? from : end, blanks.length);
    this.lines.splice(count > 0 ? end : from, 0, ...blanks);
  }

  // Replaces cells of the cursor's line, which keeps its length.
  #splice(x, count, cells) {
    const line = this.lines[this.y];
    line.splice(x, count, ...cells);
    line.push(...this.#blanks(this.columns - line.length));
    line.length = this.columns;
  }

  #eraseLine(part) {
    const [from, to] = [part === 0 ? this.x : 0, part === 1 ? this.x + 1 : this.columns];
    this.#splice(from, to - from, this.#blanks(to - from));
  }

  #eraseScreen(part) {
    if (part > 2) return;
    this.#eraseLine(part);
    const isErased = (y) => (y > this.y && part !== 1) || (y < this.y && part !== 0);
    this.lines = this.lines.map((line, y) => (isErased(y) ? this.#blanks(this.columns) : line));
  }

  #blanks(count, pen = this.pen.background === undefined ? PLAIN : { background: this.pen.background }) {
    return Array(Math.max(0, count)).fill({ text: " ", pen });
  }

  #blankLines(count) {
    return Array.from({ length: count }, () => this.#blanks(this.columns));
  }
}

// A pen after "select graphic rendition". A colour is a number of the 256, or its red, green and blue.
function restyled(old, numbers) {
  let pen = { ...old };
  while (numbers.length) {
    const code = numbers.shift();
    const side = (code >= 40 && code < 50) || code >= 100 ? "background" : "colour";
    if (code === 0) pen = {};
    else if (STYLES[code]) pen[STYLES[code]] = true;
    else if (code === 22) pen.bold = pen.faint = false;
    else if (code > 22 && STYLES[code - 20]) pen[STYLES[code - 20]] = false;
    else if (code === 38 || code === 48) pen[side] = numbers.shift() === 2 ? numbers.splice(0, 3) : numbers.shift();
    else if (code === 39 || code === 49) pen[side] = undefined;
    else if (code >= 30 && code < 48) pen[side] = code % 10;
    else if (code >= 90 && code < 108) pen[side] = (code % 10) + 8;
  }
  return pen;
}

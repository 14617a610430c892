// Sends the rows of a controller's page to the frame around it. A row counts only if the first screen has all of it, in whole words.
const isBroken = (element) => element.getClientRects().length > 1 && !element.textContent.includes(" ");
const isInView = (element) => {
  const box = element.getBoundingClientRect();
  return box.right <= innerWidth && box.bottom <= innerHeight;
};
const lines = [...document.querySelectorAll("#sites tbody tr")].map((row) => {
  const parts = ["a", "samp", ".state span", "[data-label=Drift] span", "[data-label=Health] span"].map((it) => row.querySelector(it));
  const isReadable = isInView(row) && !parts.some(isBroken);
  return `${isReadable ? "row" : "unreadable"} ${parts.map((part) => part.textContent).join(" ")}`;
});
parent.postMessage(lines.join("\n"), "*");

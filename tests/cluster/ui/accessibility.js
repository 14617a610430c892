// Lists what keeps people from using the page. The rules have the names that axe gives them, where it has them.
(() => {
  const found = [];
  const all = (selector) => [...document.querySelectorAll(selector)].filter((it) => it.checkVisibility());
  const rule = (name, selector, holds) =>
    all(selector).forEach((it, at, list) => holds(it, list[at - 1]) || found.push(`${name}: ${it.outerHTML.slice(0, 120)}`));
  const hasText = (it) => [...it.childNodes].some((node) => node.nodeType === Node.TEXT_NODE && node.data.trim());
  const channels = (colour) => colour.match(/[\d.]+/g).map(Number);
  const linear = (value) => (value <= 10 ? value / 255 / 12.92 : ((value / 255 + 0.055) / 1.055) ** 2.4);
  const luminance = ([red, green, blue]) => 0.2126 * linear(red) + 0.7152 * linear(green) + 0.0722 * linear(blue) + 0.05;
  const behind = (it) => {
    const colour = channels(getComputedStyle(it).backgroundColor);
    return colour[3] === 0 ? behind(it.parentElement) : colour;
  };
  const contrast = (it) => {
    const ratio = luminance(channels(getComputedStyle(it).color)) / luminance(behind(it));
    return Math.max(ratio, 1 / ratio);
  };

  rule("html-has-lang", "html", (it) => it.lang);
  rule("document-title", "html", () => document.title);
  rule("landmark-one-main", "html", () => all("main").length === 1);
  rule("page-has-heading-one", "html", () => all("h1").length === 1);
  rule("reflow", "html", (it) => it.scrollWidth <= innerWidth);
  rule("heading-order", "h1, h2, h3, h4", (it, before) => it.tagName[1] - (before?.tagName[1] ?? 0) <= 1);
  rule("duplicate-id", "[id]", (it) => document.getElementById(it.id) === it);
  rule("image-alt", "img", (it) => it.hasAttribute("alt"));
  rule("label", "input, select, progress, [role=region], [role=dialog]", (it) => it.ariaLabel || it.labels?.length);
  rule("has-name", "a, button, th, h1, h2", (it) => it.textContent.trim());
  rule("scope-attr-valid", "th", (it) => it.scope);
  rule("list", "ul > *, ol > *", (it) => it.tagName === "LI");
  rule("target-size", "button, select, input, nav a", (it) => it.offsetHeight >= 24 && it.offsetWidth >= 24);
  rule("scrollable-region-focusable", "main *", (it) => getComputedStyle(it).overflowX !== "auto" || it.tabIndex === 0);
  rule("region", "body *", (it) => !hasText(it) || it.closest("header, main, footer, [role], .skip"));
  rule("color-contrast", "body *", (it) => !hasText(it) || contrast(it) >= 4.5);
  rule("not-colour-alone", ".state", (it) => hasText(it) && getComputedStyle(it, "::before").clipPath !== "none");
  return found;
})();

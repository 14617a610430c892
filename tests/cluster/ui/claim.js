// The first thing that node1 must not show without a leader: an action, or a good state of anything but its own host.
// The terminal's form is allowed, because a command in an instance needs no log entry.
[...document.querySelectorAll("main :is(.state.good, [method=post]:not(#connect))")].find((it) => {
  const cell = it.closest("td");
  const headers = cell ? [cell.parentElement.cells[0], cell.closest("table").rows[0].cells[cell.cellIndex]] : [];
  return !headers.some((header) => header.textContent === "node1");
})?.outerHTML;

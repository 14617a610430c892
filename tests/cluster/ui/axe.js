// Lists the violations of axe-core's default rules (WCAG A and AA, best practices) and of WCAG 2.2's size of targets.
axe
  .run({ resultTypes: ["violations"], rules: { "target-size": { enabled: true } } })
  .then(({ violations }) => violations.flatMap(({ id, nodes }) => nodes.map((it) => `${id}: ${it.html} ${it.failureSummary}`)));

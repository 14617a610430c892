# What each site gets: see docs/sites.md.
sites:
- {name: production, layers: [base, sites/production], product: seedbed}
- {name: staging, layers: [base, sites/staging], product: seedbed}

certificates:
- {name: node2, type: server, certificate: MIIB}

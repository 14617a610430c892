name: web
image: debian
config: {limits.cpu: 2}

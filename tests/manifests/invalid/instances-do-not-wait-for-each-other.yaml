instances:
- {name: front, image: box, count: 2, after: [back]}
- {name: back, image: box, after: [front]}

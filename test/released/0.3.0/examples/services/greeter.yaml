# A node with a service of your own, without root: putnext node run docs/examples/services/greeter.yaml
version: 1
name: porter
services:
  own:
    greeter: { module: ./greeter.mjs, text: welcome }

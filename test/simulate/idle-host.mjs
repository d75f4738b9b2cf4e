// A host without a program of its own: tests run their code on it.
export {}

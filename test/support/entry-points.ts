/** The examples of a page like docs/reference/entry-points.md. */
import { readFileSync } from 'node:fs'

const SECTION = /^## `(putnext[/\w]*)`\n[\s\S]*?^```js\n([\s\S]*?)^```\n\n^```text\n([\s\S]*?)^```/gm

export interface EntryPointExample {
  readonly name: string
  readonly program: string
  readonly output: string
}

export const entryPointExamples = (page: string): EntryPointExample[] =>
  [...readFileSync(page, 'utf8').matchAll(SECTION)].map(([, name = '', program = '', output = '']) => ({
    name,
    program,
    output,
  }))

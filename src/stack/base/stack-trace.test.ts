import { runInThisContext } from 'node:vm'
import { expect, it } from 'vitest'
import { fileFrames, lineInFile, splitTrace, traceFrames } from './stack-trace.ts'

it.each([
  ['up (/a/wall.mjs:3:7)', 'up', '/a/wall.mjs'],
  ['/my (old) work/wall.mjs:3:7', '', '/my (old) work/wall.mjs'],
  ['async /my (old) work/wall.mjs:3:7', '', '/my (old) work/wall.mjs'],
  ['async Object.up [as put] (/my (old) work/w.cjs:3:7)', 'Object.up [as put]', '/my (old) work/w.cjs'],
  ['new Wall (/100%25/50% off/why?/w.cjs:3:7)', 'new Wall', '/100%25/50% off/why?/w.cjs'],
  ['file:///my%20(old)%20work/100%2525/w%3F.mjs?changed=17:3:7', '', '/my (old) work/100%25/w?.mjs'],
  ['up (file:///a:1/wall.mjs?signed=0a#top:3:7)', 'up', '/a:1/wall.mjs'],
  ['up (file:///50%/wall.mjs:3:7)', 'up', '/50%/wall.mjs'],
  ['up (/a/wall.ts?changed=17:3:7)', 'up', '/a/wall.ts'],
  ['<anonymous> (/a/mapped.ts:3:7) {', '<anonymous>', '/a/mapped.ts'],
  ['eval (eval at f (eval at up (/a (1)/w.js:3:7)), <anonymous>:1:1)', 'eval', '/a (1)/w.js'],
  ['listOnTimeout (node:internal/timers:3:7)', 'listOnTimeout', 'node:internal/timers'],
])('reads the frame "at %s"', (text, name, file) => {
  expect(traceFrames(`Error: no\n    at ${text}`)).toEqual([{ name, file, line: 3, column: 7 }])
})

it('reads what V8 writes', () => {
  const filename = '/my (old) 100%/w.js'
  const { stack } = runInThisContext('\n[1].map(function up() { return new Error("no") })[0]', { filename })
  expect(traceFrames(stack).slice(0, 3)).toMatchObject([
    { name: 'up', file: filename, line: 2 },
    { name: 'Array.map', file: '', line: 0 },
    { name: '', file: filename, line: 2 },
  ])
  expect(fileFrames(stack)[1]).toMatchObject({ file: filename, column: 5 })
})

it('finds the line of exactly this file, also in the heading of a syntax error', () => {
  const calls = '\n    at f (/b/a/w.js:1:1)\n    at g (/a/w.js:2:1)'
  expect(lineInFile(`Error: see /a/w.js:9${calls}`, '/a/w.js')).toBe(2)
  expect(lineInFile(`file:///a/w.js:5\nlet\nSyntaxError: no${calls}`, '/a/w.js')).toBe(5)
  expect(lineInFile(calls, '/w.js')).toBeNull()
  expect(splitTrace(`Error: two\nlines${calls}`)).toEqual(['Error: two\nlines', calls])
})

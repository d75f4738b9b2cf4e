import { expect, it } from 'vitest'
import { PACKAGE_ROOT } from '../../stack/host/package-path.ts'
import { transpilers } from './transpilers.ts'
import { teachTypeScript } from './typescript.ts'

const refusing = {
  transformSync: () => {
    throw new Error('  x Unexpected token `=`. Expected a type\n    ,-[22:1]\n 19 | }\n 22 | let a: = 1\n')
  },
}

it('amaro: a mistake has its line, and one line of text', () => {
  const strip = transpilers['amaro']!(refusing as never)
  const message = 'Unexpected token `=`. Expected a type'
  const stack = expect.stringMatching(/^\/x\/hop\.ts:22\n/) as string
  expect(() => strip('', '/x/hop.ts')).toThrow(expect.objectContaining({ message, stack }) as Error)
})

it('rolldown: a mistake has no colours', () => {
  const errors = [{ message: 'let a: \x1b[31m=\x1b[0m 1' }]
  const strip = transpilers['rolldown/utils']!({ transformSync: () => ({ errors }) } as never)
  expect(() => strip('let a: = 1', '/x/hop.ts')).toThrow('let a: = 1')
})

it("advises a copy of Putnext's own examples, if they lie below node_modules", () => {
  expect(() => teachTypeScript(`${PACKAGE_ROOT}docs/node_modules/example.ts`)).toThrow(
    expect.objectContaining({ hint: expect.stringContaining('cp -r docs .') }),
  )
})

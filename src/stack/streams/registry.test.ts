import { expect, it } from 'vitest'
import type { ModuleInfo } from './module.ts'
import { putnext } from './putnext.ts'
import { Registry } from './registry.ts'

const pass: ModuleInfo<null> = {
  name: 'pass',
  hiwat: 1_000,
  lowat: 100,
  open: () => null,
  close: () => {},
  read: { put: putnext },
  write: { put: putnext },
}

it.each<[object, string]>([
  [{ name: 'Pass' }, 'bad module name'],
  [{ name: 'p'.repeat(33) }, 'bad module name'],
  [{ hiwat: 0, lowat: 0 }, 'water marks'],
  [{ lowat: 1_001 }, 'water marks'],
  [{ hiwat: undefined }, 'water marks'],
])('refuses a module with %j', (keys, message) => {
  expect(() => new Registry().register({ ...pass, ...keys })).toThrow(message)
})

it('holds 1,024 modules, each under a name of its own', () => {
  const registry = new Registry()
  for (let count = 0; count < 1_024; count++) registry.register({ ...pass, name: `m${count}` })
  expect(() => registry.register({ ...pass, name: 'm0' })).toThrow('registered already')
  expect(() => registry.register(pass)).toThrow('too many modules')
  registry.unregister('m0')
  registry.register(pass)
  expect([registry.has('m0'), registry.has('pass')]).toEqual([false, true])
})

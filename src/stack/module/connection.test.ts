import { expect, it } from 'vitest'
import { definePacketModule } from '../packet/index.ts'
import { defineConnectionModule } from './connection.ts'

const GUESSED = {
  name: 'mine',
  open() {
    return this.helper()
  },
  close() {},
  helper: () => ({}),
  start: 0,
}

it.each<[string, (definition: never) => unknown]>([
  ['packet', definePacketModule],
  ['connection', defineConnectionModule],
])('a %s module is refused for a hook that is never called, but not for a helper', (_, define) => {
  expect(() => define(GUESSED as never)).toThrow('mine: Putnext never calls "close"')
  expect(() => define({ ...GUESSED, close: undefined } as never)).not.toThrow()
})

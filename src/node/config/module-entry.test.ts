import { expect, it } from 'vitest'
import { checkNodeConfig } from '../../entry/node.ts'

const configWith = (entry: unknown) =>
  checkNodeConfig({
    version: 1,
    name: 'n',
    links: [{ name: 'w', driver: 'wire', wire: 'w', modules: [entry] }],
    autopush: { udp: [entry] },
  })

it.each([
  [
    { wall: null, onFault: 'stop' },
    { module: 'wall', onFault: 'stop' },
  ],
  [
    { onFault: 'remove', wall: { port: 7 } },
    { module: 'wall', options: { port: 7 }, onFault: 'remove' },
  ],
  [{ wall: { onFault: 'log' } }, { module: 'wall', options: { onFault: 'log' } }],
])('reads the entry %j', (entry, spec) => {
  const { links, autopush } = configWith(entry)
  expect([links[0]!.modules, autopush['udp']]).toStrictEqual([[spec], [spec]])
})

it.each([
  [{ wall: null, onFault: 'close' }, 'onFault must be "remove" or "stop", not "close"'],
  [{ wall: null, onFault: null }, 'onFault must be "remove" or "stop", not null'],
  [{ wall: null, onfault: 'stop' }, 'must be one module'],
  [{ onFault: 'stop' }, 'must be one module'],
  [{ wall: { onFault: 'stop' } }, "onFault goes beside the module's name"],
  [{ ether: null, onFault: 'stop' }, 'takes no onFault'],
])('refuses the entry %j', (entry, message) => {
  expect(() => configWith(entry)).toThrow(message)
})

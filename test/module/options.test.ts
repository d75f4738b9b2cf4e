// @module-tag short
/** The options and the former state of users' code. `scripts/test types` checks the assertions on types. */
import { describe, expect, expectTypeOf, it } from 'vitest'
import { parse } from 'yaml'
import { readNamedOptions } from '../../src/stack/base/named-options.ts'
import { type AnyModule, type ModuleInfo, putnext, readOptions } from '../../src/stack/checks/index.ts'
import { insertBetween, makeRig } from '../../src/stack/checks/testing/probe.ts'
import { makeTestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { defineConnectionModule } from '../../src/stack/module/connection.ts'
import { defineOptions, defineQueue } from '../../src/stack/module/queue.ts'
import { definePacketModule, type Packet, type PacketModuleOptions } from '../../src/stack/packet/index.ts'
import { parseControlOptions as optionsOfControl } from '../../src/stack/transport/congestion/controls.ts'
import { defineCongestionControl, newreno } from '../../src/stack/transport/congestion/index.ts'
import { parseOptions } from '../../src/tools/cli/plumb/plumb.ts'

const read = (options: PacketModuleOptions) => ({
  label: options.text('label', 'none'),
  log: options.boolean('log', true),
  share: options.number('share', 0, 1, 0.25),
  mode: options.choice('mode', ['drop', 'mark'], 'drop'),
  family: options.choice('family', [4, 6], 4),
  ports: options.list('ports', item => options.integer(item, 1, 65_535), [7]),
  names: options.list('names', item => options.text(item), []),
})
const DEFAULTS = { label: 'none', log: true, share: 0.25, mode: 'drop', family: 4, ports: [7], names: [] }
const PLAIN = {
  name: 'mine',
  hiwat: 1,
  lowat: 0,
  close() {},
  read: { put: putnext },
  write: { put: putnext },
}

const QUEUE = { name: 'mine', init() {}, enqueue() {}, dequeue: () => null }
const queue = defineQueue({ ...QUEUE, options: defineOptions(read) })
const control = defineCongestionControl({ ...newreno, name: 'mine', options: defineOptions(read) })

const SOURCES: Record<string, (key: string, word: string, yaml: string) => unknown> = {
  YAML: (key, _, yaml) => readOptions('mine', parse(`${key}: ${yaml}`), read),
  'a command line': (key, word) => readOptions('mine', parseOptions([`${key}=${word}`]).options, read),
  'a queue': (key, word) => readNamedOptions(`mine:${key}=${word}`, queue.options!, 'mine', 'ERR_BAD_CONFIG'),
  'a congestion control': (key, word) => optionsOfControl(control, `mine:${key}=${word}`),
}

describe.each(Object.entries(SOURCES))('options from %s', (_, given) => {
  it.each([
    ['label', 'a b,c', 'a b,c', 'a b,c'],
    ['label', '007', '"007"', '007'],
    ['label', '', '""', ''],
    ['log', 'false', 'false', false],
    ['share', '0.50', '0.50', 0.5],
    ['share', '0', '0', 0],
    ['mode', 'mark', 'mark', 'mark'],
    ['family', '6', '"6"', 6],
    ['ports', '80,443', '[80, 443]', [80, 443]],
    ['ports', '[80,443]', '80, 443', [80, 443]],
    ['ports', '80', '80', [80]],
    ['ports', '', '[]', []],
    ['names', '1,true,c', '["1", "true", c]', ['1', 'true', 'c']],
    ['names', '[a, b]', '[a, b]', ['a', 'b']],
    ['names', '["a,b"]', '["a,b"]', ['a,b']],
  ])('reads %s=%s', (key, word, yaml, value) => {
    expect(given(key, word, yaml)).toEqual({ ...DEFAULTS, [key]: value })
  })

  it.each([
    ['log', 'no', '"log" must be true or false'],
    ['log', '0', '"log" must be true or false'],
    ['share', '1.5', '"share" must be a number from 0 to 1'],
    ['share', 'half', '"share" must be a number from 0 to 1'],
    ['mode', 'Mark', '"mode" must be one of: drop, mark'],
    ['mode', '["mark"]', '"mode" must be one of: drop, mark'],
    ['ports', '80,0', '"ports[1]" must be a whole number from 1 to 65535'],
    ['ports', '80,,81', '"ports[1]" must be a whole number'],
    ['ports', '[80,null]', '"ports[1]" must be a whole number'],
    ['prots', '80', 'option "prots"'],
  ])('refuses %s=%s', (key, word, text) => {
    expect(() => given(key, word, word)).toThrow(text)
  })
})

it('refuses a number for a text, since its digits may have changed', () => {
  expect(() => readOptions('mine', parse('label: 007'), read)).toThrow(
    `mine: "label" must be text; put it in quotes, which on a command line are label='"..."'`,
  )
  expect(readOptions('mine', parseOptions(['label="7"']).options, read).label).toBe('7')
})

it.each<(options: PacketModuleOptions) => unknown>([
  options => options.text('x'),
  options => options.boolean('x'),
  options => options.number('x', 0, 1),
  options => options.choice('x', ['undefined']),
  options => options.list('x', item => options.text(item)),
])('requires an option without a default: %s', required => {
  expect(() => readOptions('mine', undefined, required)).toThrow(/^mine: "x" (is required|must be)/)
  expect(() => defineOptions(options => ({ x: required(options) }))).toThrow('needs a valid default')
})

it('refuses declared options that a setting could not reach', () => {
  expect(() => defineOptions(options => ({ b: options.text('a', '') }))).toThrow(
    'under the name of its option',
  )
  const options = { ...defineOptions(read), more: 1 }
  expect(() => defineQueue({ ...QUEUE, options })).toThrow('not a copy')
})

it('keeps the other options at a change, and shows no text', () => {
  const test = makeTestRuntime()
  const module = definePacketModule({ name: 'mine', open: read })
  const q = insertBetween(makeRig(test), module, { label: 'secret', names: 'a,b', ports: '1,2' }) as never
  module.configure!(q, { mode: 'mark' })
  const { state } = q as Parameters<typeof module.close>[0]
  expect(state.state).toMatchObject({ label: 'secret', names: ['a', 'b'], mode: 'mark' })
  expect(module.describe!(state)).toEqual({ log: true, share: 0.25, mode: 'mark', family: 4, ports: [1, 2] })
  test.finish()
})

it('gives each option its type', () => {
  expectTypeOf(readOptions('mine', {}, read)).toEqualTypeOf<{
    label: string
    log: boolean
    share: number
    mode: 'drop' | 'mark'
    family: 4 | 6
    ports: number[]
    names: string[]
  }>()
  defineQueue({
    name: 'mine',
    options: defineOptions(options => ({ mode: options.choice('mode', ['a', 'b'], 'a') })),
    init: ({ mode }) => expectTypeOf(mode).toEqualTypeOf<'a' | 'b'>(),
    enqueue: ({ options }) => void expectTypeOf(options.mode).toEqualTypeOf<'a' | 'b'>(),
    dequeue: () => null,
  })
  // @ts-expect-error: the default is no choice
  expect(() => readOptions('mine', {}, options => options.choice('x', ['a'], 'b'))).toThrow('one of: a')
})

describe('the type of the former state', () => {
  interface State {
    count: number
  }
  interface OldState {
    total: string
  }

  it('is the declared state of a packet module', () => {
    definePacketModule<State, State>({
      name: 'mine',
      open(_, former) {
        expectTypeOf(former?.count).toEqualTypeOf<number | undefined>()
        // @ts-expect-error: the first call has none
        former.count
        return former ?? { count: 0 }
      },
    })
    // Without the second type, `former` is whatever an older version has left.
    const migrate = (old?: OldState): State => ({ count: Number(old?.total) })
    definePacketModule<State>({ name: 'mine', open: (_, former) => migrate(former) })
    definePacketModule<State>({ name: 'mine', open: (_, former) => ({ count: former?.count.length ?? 0 }) })
    definePacketModule<State>({ name: 'mine', open: (o, former) => ({ count: o.given ? former.count : 0 }) })
    definePacketModule<number>({ name: 'mine', open: (_, former) => former?.count ?? 0 })
    definePacketModule<State>({ name: 'mine', open: (_, former) => ({ count: former?.total ?? 0 }) })
    definePacketModule<State>({ name: 'mine', open: (_, former: OldState) => ({ count: +former?.total }) })
    definePacketModule<number>({ name: 'mine', open: (_, former) => (former ?? 0) + 1 })
  })

  it('is the declared state of a connection module', () => {
    defineConnectionModule<State>({
      name: 'mine',
      open(_, former) {
        expectTypeOf(former).toEqualTypeOf<State | undefined>()
        return former ?? { count: 0 }
      },
    })
  })

  it('does not stop the inference of the state', () => {
    definePacketModule({
      name: 'mine',
      open: (_, former) => ({ count: Number(former?.count ?? 0) }),
      up: (_, state) => expectTypeOf(state).toEqualTypeOf<State>(),
    })
    definePacketModule({
      name: 'mine',
      open: (_, former?: State) => ({ count: former?.count ?? 0 }),
      up: (_, state) => expectTypeOf(state).toEqualTypeOf<State>(),
    })
    definePacketModule({
      name: 'mine',
      open: (_, former) => ({ count: former?.count ?? 0 }),
      up: (_: Packet, state: State) => state.count++,
    })
    definePacketModule({ name: 'mine', up: (_, state) => expectTypeOf(state).toBeUndefined() })
    defineConnectionModule({
      name: 'mine',
      open: options => ({ count: options.integer('count', 0, 9) }),
      greet: (_, state) => void expectTypeOf(state).toEqualTypeOf<State>(),
    })
    defineConnectionModule({
      name: 'mine',
      open: (_, former?: State) => former ?? { count: 0 },
      greet: (_, state) => void expectTypeOf(state).toEqualTypeOf<State>(),
    })
  })

  it('is what a plain module hands over', () => {
    const module: ModuleInfo<State, number> = {
      ...PLAIN,
      open(_q, _options, former) {
        expectTypeOf(former).toEqualTypeOf<number | undefined>()
        return { count: former ?? 0 }
      },
      handOver: q => q.state.count,
    }
    expectTypeOf(module).toExtend<AnyModule>()
    // @ts-expect-error: `open` expects a number
    expectTypeOf<ModuleInfo<State, number>>({ ...module, handOver: q => q.state })
    expectTypeOf<Parameters<ModuleInfo<State>['open']>[2]>().toBeUnknown()
  })
})

it.each<[string, object, (options: PacketModuleOptions) => unknown]>([
  ['its default in the code, dorp, is not', {}, options => options.choice('a', ['drop'], 'dorp' as never)],
  ['its default in the code, 0, is not', {}, options => options.integer('a', 1, 9, 0)],
  ['its default in the code, 2, is not', {}, options => options.number('a', 0, 1, 2)],
  ['its default in the code, no, is not', {}, options => options.boolean('a', 'no' as never)],
  ['its default in the code, 1, is not', {}, options => options.text('a', 1 as never)],
  [
    'write options.integer(key, min, max, 1000)',
    {},
    options => options.integer('a', 1000, undefined as never),
  ],
  ["gets an item's name, not its value", { a: 'x,y' }, options => options.list('a', item => item)],
])('names a wrong call of a reader: %s', (text, given, read) => {
  expect(() => readOptions('mine', given, read)).toThrow(text)
})

/** Each mistake of definition in each kind of the table, and the correct definitions that resemble one. */
import { EventEmitter } from 'node:events'
import { describe, expect, it, onTestFinished } from 'vitest'
import { TEMPLATES } from '../../scripts/project/build/templates.mjs'
import { checkDriverFits } from '../../src/node/modules/own-driver.ts'
import { kindOf } from '../../src/stack/checks/declaration.ts'
import { type DefinitionMembers, memberAt, refuseUnusedHandlers } from '../../src/stack/checks/definition.ts'
import { putnext } from '../../src/stack/checks/index.ts'
import { KINDS, type KindName } from '../../src/stack/checks/kinds.ts'
import { numberedPacket } from '../../src/stack/checks/testing/packets.ts'
import { insertBetween, makeRig } from '../../src/stack/checks/testing/probe.ts'
import { makeTestRuntime, type TestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { defineProtocol, defineTransport } from '../../src/stack/inet/custom/define.ts'
import { defineConnectionModule } from '../../src/stack/module/connection.ts'
import { defineDriver } from '../../src/stack/module/driver/define.ts'
import { defineQueue } from '../../src/stack/module/queue.ts'
import { definePacketModule } from '../../src/stack/packet/index.ts'
import { freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../src/stack/streams/mblk/mblk.ts'
import type { AnyModule } from '../../src/stack/streams/module.ts'
import { deliverSingly } from '../../src/stack/streams/putnext.ts'
import { Registry } from '../../src/stack/streams/registry.ts'
import { Stream } from '../../src/stack/streams/stream.ts'
import { defineCongestionControl } from '../../src/stack/transport/congestion/define.ts'

const work = (): null => null

function testRuntime(): TestRuntime {
  const test = makeTestRuntime()
  onTestFinished(test.finish)
  return test
}

let shared: TestRuntime | undefined
/** A plain module has no `define…` function, so its first push checks it. */
function pushed(info: AnyModule): AnyModule {
  shared ??= makeTestRuntime()
  const { stream } = makeRig(shared)
  try {
    stream.push(info)
  } finally {
    stream.close()
  }
  return info
}

/** For each kind: its `define…` function, its released error code, and what it needs besides its required hooks. */
const USES: Record<KindName, [(definition: never) => object, string, object]> = {
  plain: [pushed, 'ERR_BAD_CONFIG', { hiwat: 2, lowat: 1 }],
  packet: [definePacketModule, 'ERR_BAD_CONFIG', { up: work }],
  connection: [defineConnectionModule, 'ERR_BAD_ARGUMENT', { up: work }],
  driver: [defineDriver, 'ERR_BAD_CONFIG', {}],
  queue: [defineQueue, 'ERR_BAD_ARGUMENT', {}],
  congestion: [defineCongestionControl, 'ERR_BAD_ARGUMENT', { grow: work, ssthresh: work }],
  protocol: [defineProtocol, 'ERR_BAD_ARGUMENT', { over: { ip: 253 } }],
  transport: [defineTransport, 'ERR_BAD_ARGUMENT', { over: { ip: 253 }, headerBytes: 8 }],
}

function withMember(object: object, path: string, value: unknown): DefinitionMembers {
  const [key, ...inner] = path.split('.') as [string]
  const outer = (memberAt(object, key) ?? {}) as object
  return { ...object, [key]: inner.length === 0 ? value : withMember(outer, inner.join('.'), value) }
}

const correct = (kind: KindName): object =>
  Object.entries(KINDS[kind].hooks)
    .filter(([, { required }]) => required)
    .reduce((all, [path]) => withMember(all, path, work), { name: 'mine', ...USES[kind][2] } as object)

/** `CODE message` if the definition is refused; otherwise `accepted`. */
function answer(kind: KindName, definition: unknown): string {
  try {
    USES[kind][0](definition as never)
    return 'accepted'
  } catch (error) {
    return `${(error as { code: string }).code} ${(error as Error).message}`
  }
}

describe.each(Object.keys(KINDS) as KindName[])('%s', name => {
  const kind = KINDS[name]
  const [define, code] = USES[name]
  const hooks = Object.entries(kind.hooks)
  const first = hooks[0]![0]
  const given = (path: string, value: unknown): string => answer(name, withMember(correct(name), path, value))
  const refused = (text: string): unknown => expect.stringMatching(new RegExp(`^${code} .*${text}`))
  const unused = (key: string): unknown =>
    refused(`${kind.isOpen ? '(never \\w+|no setting)' : 'unknown key'} "${key}"`)

  it('is accepted, and recognised', () => {
    expect(answer(name, correct(name))).toBe('accepted')
    expect(kindOf(define(correct(name) as never))).toBe(name)
  })

  it('refuses a hook that is no function, a generator, missing, or in the wrong case', () => {
    for (const [path, { required }] of hooks) {
      expect(given(path, 7)).toEqual(refused(`"${path}" must be a function, not 7`))
      for (const generator of [function* () {}, async function* () {}])
        expect(given(path, generator)).toEqual(refused(`"${path}" is a generator`))
      if (required) expect(given(path, undefined)).toEqual(refused(`lacks the function "${path}"`))
      const shouted = path.replace(/\w+$/, key => key.toUpperCase())
      const wrong = withMember(withMember(correct(name), path, undefined), shouted, work)
      expect(answer(name, wrong)).toEqual(refused(`no hook "${shouted}"; write ${path}`))
    }
  })

  it('refuses an async hook only where it cannot work', () => {
    for (const [path, { promise }] of hooks)
      expect(given(path, async () => null)).toEqual(
        promise === 'fails' || kind.refusesAsync ? refused(`remove "async" from "${path}"`) : 'accepted',
      )
  })

  it('refuses a misspelt hook, a guessed one, and each of another kind', () => {
    const foreign = Object.values(KINDS).flatMap(other => Object.keys(other.hooks))
    const known = [...hooks.map(([path]) => path.split('.')[0]), ...kind.settings]
    for (const key of [`${first}s`, 'outbound', ...foreign])
      if (!key.includes('.') && !known.includes(key)) expect(given(key, work)).toEqual(unused(key))
    if (name !== 'plain') expect(given('read', { put: work })).toEqual(unused('read'))
  })

  it('refuses an inherited method that looks like a hook', () => {
    expect(answer(name, Object.assign(Object.create({ outbound: work }), correct(name)))).toEqual(
      refused('never calls "outbound"'),
    )
  })

  it('refuses a misspelt onFault', () => {
    const hasPolicy = kind.settings.includes('onFault')
    expect(given('onfault', 'stop')).toEqual(hasPolicy ? refused('write onFault') : unused('onfault'))
    expect(given('onFault', 'halt')).toEqual(hasPolicy ? refused('"remove" or "stop"') : unused('onFault'))
  })

  it('refuses a missing name, and a bad one no later than a registry', () => {
    expect(given('name', undefined)).toEqual(refused('needs a name'))
    const named = (): object => define({ ...correct(name), name: 'My Own' } as never)
    const use = kind.runsUnregistered ? () => new Registry().register(named() as AnyModule) : named
    expect(use).toThrow(
      expect.objectContaining({ code: 'ERR_BAD_ARGUMENT', message: expect.stringMatching(/^bad .* name/) }),
    )
  })

  it('accepts helpers that are called through this, also by each other', () => {
    const helped = {
      ...correct(name),
      [first]() {
        return this.outer()
      },
      outer() {
        return this.inner()
      },
      inner: work,
    }
    expect(answer(name, helped)).toBe('accepted')
  })

  it('accepts hooks that are inherited', () => {
    expect(answer(name, Object.create(correct(name)))).toBe('accepted')
  })
})

describe('a module', () => {
  const plain = correct('plain')
  const side = { put: putnext }
  const lower = { hiwat: 2, lowat: 1, read: side, write: side, link: work, unlink: work }

  it.each<[KindName, object, string]>([
    ['plain', { read: { ...side, servce: work } }, '"read.servce"; did you mean "service"?'],
    ['plain', { read: { putt: work } }, '"read.putt"; did you mean "put"?'],
    ['plain', { lower }, 'never reads "lower"'],
    ['plain', { superDatagram: true }, 'did you mean "superDatagrams"?'],
    ['packet', { dwon: work, open: () => [].values(), values: 1, table: new Map() }, 'did you mean "down"?'],
    ['packet', { spilt: true }, 'did you mean "split"?'],
    [
      'packet',
      { close: work, up: (_: unknown, file: { close(): void }) => file.close() },
      'never calls "close"',
    ],
    ['packet', { _block: work, down: false, hiwat: 100, lowat: 1 }, 'accepted'],
    ['connection', { onFault: 'remove' }, 'has no setting "onFault"'],
    ['connection', { onFault: 'stop', version: 2 }, 'accepted'],
  ])('%s with %o: %s', (kind, members, text) => {
    expect(answer(kind, { ...correct(kind), ...members })).toContain(text)
  })

  const filters = (_: unknown, list: { filter(): void; stop(): void }): unknown => [
    list.filter(),
    list.stop(),
  ]
  const mine = { filter: work }

  it.each<[object, string]>([
    [{ up: filters, filter: work }, 'refused'],
    ...['dwon', 'receive', 'outbound', 'onPacket', 'handleIncoming', 'tx'].map((key): [object, string] => [
      { [key]: work },
      'refused',
    ]),
    [{ up: undefined, inspect: work }, 'refused'],
    [{ up: filters, stop: work }, 'refused'],
    [{ block: work }, 'refused'],
    [{ onChange: work }, 'refused'],
    [{ up: false, helper: work }, 'refused'],
    [{ up: () => mine.filter(), filter: work }, 'accepted'],
    [{ _down: work }, 'accepted'],
  ])('with the functions %o is %s', (members, outcome) => {
    const text = answer('packet', { ...correct('packet'), ...members })
    expect(text.includes('never calls') ? 'refused' : text).toBe(outcome)
  })

  it('is judged by what a spread adds', () => {
    const made = definePacketModule({ ...correct('packet'), _block: work, version: 2 } as never)
    expect(answer('plain', { ...made, name: 'copy' })).toBe('accepted')
    expect(answer('plain', { ...made, down: work })).toContain('never calls "down"')
  })

  it('may be an instance of a class, which is the this of its hooks', () => {
    class Counter extends EventEmitter {
      readonly name = 'counter'
      #seen = 0
      get onFault(): 'stop' {
        return 'stop'
      }
      down(): void {
        this.count()
      }
      count(): number {
        return ++this.#seen
      }
    }
    const [test, counter] = [testRuntime(), new Counter()]
    const rig = makeRig(test)
    const info = definePacketModule(counter)
    insertBetween(rig, info)
    rig.top.send(numberedPacket(test.arena, 0))
    expect([counter.count(), info.onFault, test.events]).toEqual([2, 'stop', []])
  })

  it("has the lower side's hooks checked", () => {
    const { runtime } = testRuntime()
    const open = (side: object): void =>
      Stream.open(runtime, { ...plain, driver: true, lower: side } as never).close()
    expect(() => open({ ...lower, link: undefined })).toThrow('lacks the function "lower.link"')
    expect(() => open({ ...lower, chagned: work })).toThrow('"lower.chagned"; did you mean "changed"?')
  })
})

it("refuses a queue's unknown key, although a hook reads an option of that name", () => {
  const init = (options: { limit: number }): number => options.limit
  expect(answer('queue', { ...correct('queue'), init, limit: 5 })).toContain('unknown key "limit"')
})

it('has a template for each kind that `module new` offers', () => {
  const offered = Object.entries(KINDS).flatMap(([name, { hasTemplate }]) => (hasTemplate ? name : []))
  expect(Object.keys(TEMPLATES).sort()).toEqual(['state-machine', ...offered].sort())
})

describe("a Promise from a plain driver's", () => {
  const driver = { ...correct('plain'), driver: true }
  const late = (): Promise<never> => Promise.reject(new Error('too late'))

  it.each<[string, (runtime: TestRuntime['runtime'], info: never) => void]>([
    ['checkOptions', (runtime, info) => checkDriverFits({ module: 'mine', lower: [] }, info, runtime)],
    [
      'streamName',
      (runtime, info) => {
        const stream = Stream.open(runtime, info)
        expect(stream.name).toBe('mine')
        stream.close()
      },
    ],
  ])('%s gets a warning, and its rejection is a failure', async (hook, use) => {
    const { runtime, events } = testRuntime()
    use(runtime, { ...driver, [hook]: late } as never)
    await Promise.resolve()
    expect(events[0]!.text).toContain(`"${hook}" returned a Promise`)
    expect(runtime.deviations.read().deviations).toMatchObject([
      { kind: 'skipped', place: `mine.${hook}` },
      { kind: 'code', text: expect.stringMatching('too late') },
    ])
  })

  it("splitDatagrams is the driver's failure", () => {
    const { runtime, arena } = testRuntime()
    const splitDatagrams = (mp: Mblk): Promise<void> => Promise.resolve(freemsg(mp))
    const stream = Stream.open(runtime, { ...driver, splitDatagrams } as never)
    stream.push({
      ...correct('plain'),
      name: 'above',
      read: { put: putnext },
      write: { put: putnext },
    } as never)
    deliverSingly(stream.bottom.next!, numberedPacket(arena, 0))
    expect(runtime.failures.list()).toMatchObject([
      { module: 'mine', reason: expect.stringMatching('splitDatagrams returned a Promise') },
    ])
    stream.close()
  })
})

it.each<[KindName, string, string]>([
  ['protocol', 'stpo', 'stop'],
  ['transport', 'pathEror', 'pathError'],
])('refuses a misspelt handler of a %s', (kind, key, meant) => {
  expect(() =>
    refuseUnusedHandlers(KINDS[kind], correct(kind), { input: work, [key]: work, count: 0 }),
  ).toThrow(`Putnext never calls "${key}"; did you mean "${meant}"?`)
})

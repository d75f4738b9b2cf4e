/** The built-in filter lets no forbidden packet pass after something has gone wrong. */

import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import type { ControlContext } from '../../src/node/control/context.ts'
import { postFilter } from '../../src/node/control/filter.ts'
import { NodeGuard } from '../../src/node/guard/node-guard.ts'
import { changeModules } from '../../src/node/links/link-modules.ts'
import { findFilter } from '../../src/node/plumbing/find-filter.ts'
import { injectPackets } from '../../src/node/plumbing/inject.ts'
import { prepareStreamChange } from '../../src/node/plumbing/stream-change.ts'
import { moduleFault } from '../../src/stack/checks/faults.ts'
import { DynamicSet } from '../../src/stack/inet/filter/dynamic-set.ts'
import { RuleFilter } from '../../src/stack/inet/filter/filter.ts'
import { udpOf } from '../support/inet/filter/packets.ts'

const rulesWith = (rules: string, sets = ''): string =>
  `table inet t { ${sets}\n chain c { type filter hook input priority 0; ${rules}; }; }`
const RULES = rulesWith('ct state related accept; udp dport 7 drop')

let node: Node
afterEach(async () => {
  vi.restoreAllMocks()
  expect((await node.close()).arenaWhole).toBe(true)
})

async function start(modules: readonly unknown[], filter?: string): Promise<void> {
  const links = [{ name: 'w', driver: 'wire', wire: 'w', addresses: ['10.0.0.2/24'], modules }]
  const peer = { name: 'far', driver: 'wire', wire: 'w' }
  const file = { version: 1, name: 'n', arena: { size: '4MiB' }, links: [...links, peer], filter }
  node = await Node.start(checkNodeConfig(file), { shim: null })
}

const link = () => node.links.get('w')!
const udpCount = (): number => Object.values(node.counters()['udp']!).reduce((sum, count) => sum + count)

/** Whether a datagram from the link reaches UDP, which answers it with an ICMP error. */
function passes(port: number): boolean {
  const before = udpCount()
  const packet = Buffer.from(udpOf({ from: '10.0.0.1', to: '10.0.0.2', ports: [40_000, port] }))
  const module = link().stream.modules.at(-1)
  injectPackets(node.runtime, { stream: 'w', module, direction: 'up', packets: [packet.toString('base64')] })
  while (node.runtime.turn());
  return udpCount() > before
}

const bug = (): never => {
  throw new RangeError('a bug')
}

describe.each([
  ['on a link', 'w', () => start([{ filter: { rules: RULES } }])],
  ['in IP', undefined, () => start([], RULES)],
])('the filter %s', (_, place, open) => {
  it('drops the packet on which it throws, and forbidden ones afterwards', async () => {
    await open()
    expect([passes(7), passes(8)]).toEqual([false, true])
    vi.spyOn(RuleFilter.prototype, 'judge').mockImplementationOnce(bug)
    expect([passes(7), passes(7), passes(8)]).toEqual([false, false, place === undefined])
  })

  it('keeps its rules if new ones are wrong, or find no memory', async () => {
    await open()
    const filter = await findFilter(node, place)
    expect(() => filter.change('flush ruleset; nonsense', 'new')).toThrow()
    vi.spyOn(DynamicSet.prototype, 'open').mockImplementationOnce(bug)
    const rules = rulesWith('accept', 'set s { type ipv4_addr; flags dynamic; }')
    expect(() => filter.change(rules, 'new', true)).toThrow('a bug')
    expect([passes(7), passes(8)]).toEqual([false, true])
  })

  it('keeps its rules if another module fails', async () => {
    await open()
    link().stream.push('null', undefined, 'remove')
    moduleFault(link().stream.find('null'), new Error('a bug'))
    expect([passes(7), passes(8)]).toEqual([false, true])
  })
})

it("the filter in IP calls no packet related after it threw on one of the node's ICMP errors", async () => {
  await start([], RULES)
  const { judge } = RuleFilter.prototype
  vi.spyOn(RuleFilter.prototype, 'judge').mockImplementation(function (this: RuleFilter, ...given) {
    return this.isOwnError && given[5].id !== 0 ? bug() : judge.apply(this, given)
  })
  passes(8)
  expect([node.runtime.counters['module-faults'], passes(7)]).toEqual([1, false])
})

it('a change of settings that another thread refuses keeps the rules that commands have added', async () => {
  await start(['filter'])
  ;(await findFilter(node, 'w')).change(RULES, 'command')
  const change = { op: 'configure', stream: 'w', module: 'filter', options: { rules: '' } } as const
  ;(await prepareStreamChange(node.runtime, change)).undo?.()
  expect(passes(7)).toBe(false)
  await (await prepareStreamChange(node.runtime, change)).commit()
  expect(passes(7)).toBe(true)
})

describe('a link that a filter has stopped', () => {
  const [closing, other] = [RULES, rulesWith('accept')].map(rules => ({
    module: 'filter',
    options: { rules },
  }))
  async function stop(): Promise<void> {
    await start([{ filter: { rules: RULES } }])
    moduleFault(link().stream.find('filter'), new Error('a bug'))
  }

  it('gets that filter back when its list gets a second one', async () => {
    await stop()
    changeModules(link().stream, [closing!], [closing!, other!])
    expect([passes(7), passes(8), node.failedModules()]).toEqual([false, true, []])
  })

  it('stays stopped if the new list is wrong', async () => {
    await stop()
    expect(() => changeModules(link().stream, [closing!], [closing!, { module: 'none' }])).toThrow()
    expect([passes(8), node.failedModules()]).toMatchObject([false, [{ isStopped: true }]])
  })

  it('opens when its list no longer has the filter', async () => {
    await stop()
    changeModules(link().stream, [closing!], [])
    expect([passes(7), node.failedModules()]).toEqual([true, []])
  })
})

it('the watchdog, which bypasses modules, is updated when a new configuration has changed them', async () => {
  await start([])
  const guard = new NodeGuard(node, null as never)
  onTestFinished(() => guard.close())
  const updated = new Promise<void>(resolve => vi.spyOn(guard, 'update').mockImplementation(() => resolve()))
  node.events.add('info', 'node.changed', 'links w')
  await updated
})

it('logs a typed rule that comes with the commands for its table and chain', async () => {
  await start([])
  const logged = vi.spyOn(node.events, 'add')
  const commands = 'add table inet t\nadd chain inet t c\nadd rule inet t c drop'
  await postFilter({ node, body: { commands, source: 'command' } } as unknown as ControlContext)
  expect(logged).toHaveBeenCalledWith('info', 'filter.changed', commands.replaceAll('\n', '; '))
})

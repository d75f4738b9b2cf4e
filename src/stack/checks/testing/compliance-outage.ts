/** The rule that a module on a link works again after an outage of that link. */
import { type Duration, seconds } from '../../base/time.ts'
import { MTU_DEFAULT } from '../../base/wire.ts'
import { CTL_LINK_INFO, controlCode, makeLinkInfo, readLinkInfo } from '../../streams/link-info.ts'
import { M_DATA } from '../../streams/mblk/types.ts'
import { type Bench, type Check, DIRECTIONS } from './compliance-bench.ts'
import { expectNoFault } from './compliance-cause.ts'
import { ModuleMistake } from './compliance-error.ts'
import { endsOf } from './compliance-flow.ts'
import { insertBetween, makeRig } from './probe.ts'
import type { TestRuntime } from './runtime.ts'

/** Length of an outage, which outlasts the usual lifetimes of a module's entries. */
const OUTAGE = seconds(600)
/** Time that a module may take to trust a repaired link. */
const RECOVERY = seconds(120)
/** Most deadlines in one wait. Code with fast timers has short timeouts too, so its wait may end early. */
const DEADLINES_MAX = 2_000
const MESSAGES = 8

/** Advances the clock by `delay`, or by {@link DEADLINES_MAX} deadlines if that is less. */
export function waitLong(test: TestRuntime, delay: Duration): void {
  const end = test.clock.now() + delay
  test.settle()
  for (let left = DEADLINES_MAX; left > 0 && test.clock.now() < end; left--) {
    const next = Math.min(end, test.runtime.timers.pollAt() ?? end)
    test.advance(Math.max(0, next - test.clock.now()) as Duration)
  }
}

/**
 * Nothing answers for a long time, and then the link works.
 * @returns what works afterwards, each as the text for its absence
 */
function runOutage(bench: Bench, losesCarrier: boolean): string[] {
  const { test, top, bottom } = bench
  const works: string[] = []
  let isUp = false
  const report = (up: boolean): void =>
    bottom.send(makeLinkInfo(test.arena, { mtu: MTU_DEFAULT, capabilities: 0, up })!)
  const wait = (delay: Duration, action: string): void => {
    waitLong(test, delay)
    expectNoFault(test, () => `while ${action}`)
    const last = top.got.findLast(mp => controlCode(mp) === CTL_LINK_INFO)
    if (last !== undefined) isUp = readLinkInfo(last)?.up === true
  }
  const passes = (direction: 'down' | 'up', delay: Duration, action: string): boolean => {
    const { from, to } = endsOf(bench, direction)
    for (let i = 0; i < MESSAGES && from.canSend(); i++) from.send(bench.message(i))
    wait(delay, action)
    const hasPassed = to.got.some(({ type }) => type === M_DATA)
    for (const probe of [top, bottom]) probe.discard()
    return hasPassed
  }
  report(true)
  for (const direction of DIRECTIONS) passes(direction, seconds(1), 'its link was up')
  if (losesCarrier) report(false)
  passes('down', OUTAGE, losesCarrier ? 'its link had no carrier' : 'its link lost all packets')
  if (losesCarrier) report(true)
  passes('down', RECOVERY, 'its link was repaired')
  for (const direction of DIRECTIONS)
    if (passes(direction, seconds(10), 'its link was repaired')) works.push(`no packet goes ${direction}`)
  return isUp ? ['the link stays down for IP', ...works] : works
}

export const outageCases: Readonly<Record<string, Check>> = {
  'it works again after an outage of its link': bench => {
    const { test, info, options } = bench
    // A module may block packets for reasons of its own, so a second instance whose carrier stays is the measure.
    const expected = runOutage(bench, false)
    bench.stream.close()
    const rig = makeRig(test)
    const works = runOutage({ ...bench, ...rig, queue: insertBetween(rig, info, options.open) }, true)
    const lost = expected.find(text => !works.includes(text))
    if (lost === undefined) return
    throw new ModuleMistake(
      `${lost} after the carrier has come back. Pass on each CTL_LINK_INFO, and when its "up" is true, undo what the loss of the carrier did`,
      { procedure: info.read.put.name },
    )
  },
}

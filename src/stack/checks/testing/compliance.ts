/**
 * The rules that every module must follow on its stream, as cases that a test runner runs one by one. It depends on no
 * runner: `for (const { name, run } of moduleCompliance(() => hop)) it(name, run)`.
 */

import { parseAddress } from '../../base/address/address.ts'
import { assert, StackError } from '../../base/errors.ts'
import type { AnyModule, ModuleInfo } from '../../streams/module.ts'
import { canChangePackets } from './can-change.ts'
import type { Bench, Check, ComplianceOptions } from './compliance-bench.ts'
import { connectionRules } from './compliance-connection.ts'
import { controlCases } from './compliance-control.ts'
import { flowCases } from './compliance-flow.ts'
import { counterCases, lifecycleCases } from './compliance-lifecycle.ts'
import { memoryCases } from './compliance-memory.ts'
import { outageCases } from './compliance-outage.ts'
import { distinctFlows, packetRules, treatsBytesAlike } from './compliance-packets.ts'
import { completesHandshake, connectionDefinition, peerSkipReason } from './compliance-peer.ts'
import { runCheck } from './compliance-run.ts'
import type { TrialFlow } from './packet-flows.ts'
import { PacketTrial } from './packet-trial.ts'

/** One rule and its check. */
export interface ComplianceCase {
  readonly name: string
  /** Runs the check, and throws on a violation. The error names the mistake and its line, if they can be found. */
  run(): void
  /** Set by `run` if the rule holds but has proved little, or if the module has a flaw that breaks no rule. */
  note?: string
  /**
   * Set by `run` if it could not exercise the rule, which is then neither kept nor broken. It says why. Under vitest
   * and `node:test`, `it(name, run)` reports such a case as skipped.
   */
  skipped?: string
}

/**
 * Returns test cases for the rules that every module must follow. They work with any test runner: `for (const { name,
 * run } of moduleCompliance(() => mine)) it(name, run)`.
 *
 * If the suite finds the mistake behind a broken rule, the error names its file and line. For a leak, that is where the
 * module last used the message. For a wrong write, it is where the module last took the block's memory. For a timer
 * that outlives `close`, it is where the module first armed it.
 *
 * When the module changes a packet, the suite also sends a reply and an ICMP error for it, which tests the return path
 * of a NAT or tunnel. It skips the offloads that the module removes from the link, and tries up to 6 addresses of each
 * family and 16 ports.
 *
 * The suite compares the memory of its test messages, so it finds writes through a kept view after `putnext` or
 * `freemsg`. It does not find reads, and can miss writes that only other traffic causes. Use the option `message` to
 * supply such traffic. It sends no Ethernet frames.
 * @param makeInfo - returns the module's declaration; called for each case
 * @example
 * ```js
 * import { nullModule } from 'putnext/driver'
 * import { moduleCompliance } from 'putnext/testing'
 *
 * const rules = moduleCompliance(() => nullModule)
 * for (const { run } of rules) run()
 * console.log(rules[0].name)
 * ```
 * Output:
 * ```text
 * ordinary messages arrive once and in order
 * ```
 */
export function moduleCompliance(
  makeInfo: () => ModuleInfo<never> | AnyModule,
  options: ComplianceOptions = {},
): ComplianceCase[] {
  const make = makeInfo as () => AnyModule
  const definition = connectionDefinition(make())
  // The general rules have no peer to complete a handshake, and would count a greeting as data.
  const checks = completesHandshake(definition)
    ? counterCases
    : {
        ...flowCases,
        ...memoryCases,
        ...controlCases,
        ...lifecycleCases,
        ...(definition === null && outageCases),
      }
  const cases = Object.entries(checks).map(([name, check]) => {
    const run = (): void => {
      const note = runCheck(make(), options, check)
      if (note !== null) one.note = note
    }
    const one: ComplianceCase = { name, run }
    return one
  })
  for (const bad of options.bad ?? [])
    cases.push({
      name: `options ${JSON.stringify(bad)} are refused with ERR_BAD_CONFIG, and nothing changes`,
      run: () => void runCheck(make(), options, bench => refuses(bench, bad)),
    })
  return [...cases, ...(definition === null ? packetCases : connectionCases)(make, options)]
}

function connectionCases(makeInfo: () => AnyModule, options: ComplianceOptions): ComplianceCase[] {
  return Object.entries(connectionRules).map(([name, rule], index) => {
    const check: Check = bench => {
      const reason = peerSkipReason(bench)
      if (reason === null) rule(bench)
      else if (index === 0) one.note = `its output was not fed into its input: ${reason}`
    }
    const one: ComplianceCase = { name, run: () => void runCheck(makeInfo(), options, check) }
    return one
  })
}

const NOTES = {
  ip: 'no packet was changed; if the module acts only on certain addresses or ports, name them: --address, --port, or "addresses" and "ports" in "compliance"',
  spoils: 'lengths and checksums were not checked: the module spoils packets on purpose',
  none: "packets were not checked: the module's messages are no IP packets; a plain module for a link can declare packets: 'ip'",
}

function packetCases(makeInfo: () => AnyModule, options: ComplianceOptions): ComplianceCase[] {
  const { addresses = [], ports = [] } = options
  if (!Array.isArray(addresses) || !addresses.every(one => parseAddress(String(one)) !== null))
    throw new StackError('ERR_BAD_CONFIG', `"addresses" must be a list of IP addresses, not ${addresses}`)
  if (!Array.isArray(ports) || !ports.every(port => port === (port & 0xffff)))
    throw new StackError('ERR_BAD_CONFIG', '"ports" must be a list of numbers from 0 to 65535')
  let kind: AnyModule['packets']
  let flows: TrialFlow[] | undefined
  const withBench = (check: Check): void => void runCheck(makeInfo(), options, check)
  return Object.entries(packetRules).map(([name, rule], index) => {
    const run = (): void => {
      kind ??= makeInfo().packets
      if (kind === undefined) withBench(bench => (kind = treatsBytesAlike(bench) ? 'none' : 'ip'))
      if (flows === undefined) withBench(bench => (flows = kind === 'none' ? [] : distinctFlows(bench)))
      if (!Object.hasOwn(NOTES, kind!)) throw new Error(`"packets" must be 'ip', 'spoils' or 'none'`)
      withBench(bench => {
        const trial = new PacketTrial(bench, kind === 'ip')
        rule(trial, flows!)
        // A module that only counts or drops has no change that the suite could have missed.
        const isUnproved = kind !== 'ip' || canChangePackets(options.source)
        if (index === 0 && trial.changed === 0 && isUnproved) one.note = NOTES[kind!]
      })
    }
    const one: ComplianceCase = { name, run }
    return one
  })
}

function refuses({ stream, info, queue }: Bench, bad: unknown): void {
  const modules = stream.modules.join()
  const before = JSON.stringify(info.describe?.(queue.state))
  const attempts: (() => void)[] = [() => stream.push(info, bad)]
  if (info.configure !== undefined) attempts.push(() => info.configure!(queue, bad))
  for (const attempt of attempts) {
    let code = 'nothing'
    try {
      attempt()
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      code = error.code
    }
    assert(code === 'ERR_BAD_CONFIG', `bad options were answered with ${code}`)
  }
  assert(stream.modules.join() === modules, 'a refused module stayed on the stream')
  assert(JSON.stringify(info.describe?.(queue.state)) === before, 'refused options changed the module')
}

/** The one place that judges flows: first the rules, then the user's function. */

import { lookup } from 'node:dns/promises'
import { inspect } from 'node:util'
import { BoundedMap } from '../../stack/base/bounded-map.ts'
import { declareCounters, plainCounters, REQUESTED, TALLY } from '../../stack/base/counters.ts'
import { StackError } from '../../stack/base/errors.ts'
import { nameOfModule } from '../modules/module-names.ts'
import { checkAnswer } from './answers.ts'
import { Fallbacks } from './fallbacks.ts'
import type { Mocks } from './mocks/mocks.ts'
import type { GatewayNames } from './names/names.ts'
import { HOST_NAME } from './rules/rules.ts'
import type {
  ConnectAnswer,
  FlowModule,
  FlowVerdict,
  GatewayContext,
  GatewayFlow,
  GatewayPart,
  NamedFlow,
} from './types.ts'

const COUNTERS = declareCounters({
  pass: TALLY,
  refuse: REQUESTED,
  drop: REQUESTED,
  serve: TALLY,
  failed: REQUESTED,
  'timed-out': TALLY,
  // Flows in the other address family that got the result of a failed attempt, without a call of `connect`.
  fallbacks: REQUESTED,
})

const REFUSE: FlowVerdict = { action: 'refuse' }
/** A refusal by the rules. They report it themselves, and may allow the other family. */
const FORBID: FlowVerdict = { action: 'refuse' }
/** Number of calls that are remembered. */
const CALLS_MAX = 10_000

/** A flow that a program tried to open through the gateway, with the action that the gateway took. */
export interface GatewayCall extends Pick<NamedFlow, 'protocol' | 'name' | 'address' | 'port'> {
  readonly action: FlowVerdict['action']
}

/** A flow that has been judged. */
interface DecidedFlow {
  /** Set while a verdict that was made ahead of the flow's arrival is pending. */
  wait: Promise<unknown> | null
  /** That verdict, until the flow arrives. */
  verdict: Promise<FlowVerdict> | null
}

const keyOf = ({ protocol, address, port, sourcePort }: GatewayFlow): string =>
  `${protocol} ${address} ${port} ${protocol === 'icmp' ? 0 : sourcePort}`

const isFailure = (verdict: FlowVerdict): boolean =>
  verdict !== FORBID && (verdict.action === 'refuse' || verdict.action === 'drop')

function passTo(
  [address, ...others]: readonly string[],
  port: number,
  modules: readonly FlowModule[],
): FlowVerdict {
  return address === undefined ? FORBID : { action: 'pass', address, others, port, modules }
}

export class FlowDecider implements GatewayPart {
  readonly counters = plainCounters(COUNTERS)
  /** The first flows, in the order of their verdicts. */
  readonly calls: GatewayCall[] = []
  private readonly context: GatewayContext
  private readonly names: GatewayNames
  /** Functions that end the pending decisions. */
  private readonly pending = new Set<(verdict: FlowVerdict) => void>()
  private readonly moduleNames = new Map<string, Promise<string>>()
  private readonly fallbacks: Fallbacks
  private readonly decided: BoundedMap<string, DecidedFlow>
  private mocks: Mocks | null = null
  private hasDeclinedHostPort = false

  constructor(context: GatewayContext, names: GatewayNames, roundTripMs: () => number) {
    this.fallbacks = new Fallbacks(() => context.node.runtime.clock.now() / 1_000, roundTripMs)
    this.decided = new BoundedMap(context.limits.udpFlows + context.limits.waitingSyns)
    this.context = context
    this.names = names
  }

  get hasFunction(): boolean {
    return this.context.options.connect !== undefined
  }

  get unfinished(): number {
    return this.pending.size + (this.mocks?.unfinished ?? 0)
  }

  get behind(): number {
    return this.mocks?.behind ?? 0
  }

  get broken(): number {
    return this.mocks?.broken ?? 0
  }

  get unclaimed(): number {
    return this.mocks?.unclaimed ?? 0
  }

  decide(given: GatewayFlow): FlowVerdict | Promise<FlowVerdict> {
    if (!this.hasFunction) return this.evaluate(given)
    const early = this.decided.get(keyOf(given))?.verdict
    this.decided.setNewest(keyOf(given), { wait: null, verdict: null })
    return early ?? this.evaluate(given)
  }

  /**
   * Judges a flow ahead of its arrival, for a fault that needs its real address.
   * @returns a promise while the verdict is pending; else null
   */
  decideEarly(flow: GatewayFlow): Promise<unknown> | null {
    const known = this.decided.get(keyOf(flow))
    if (known !== undefined) return known.wait
    const verdict = Promise.resolve(this.evaluate(flow))
    const early: DecidedFlow = { verdict, wait: null }
    early.wait = verdict.then(() => {
      early.wait = null
    })
    this.decided.set(keyOf(flow), early)
    return early.wait
  }

  private evaluate(given: GatewayFlow): FlowVerdict | Promise<FlowVerdict> {
    const flow = this.names.admit(given)
    if (flow === null) return this.record(this.names.toNamedFlow(given), FORBID)
    if (!this.hasFunction) {
      const verdict = this.pass(flow, [])
      return verdict instanceof Promise ? this.withDeadline(flow, verdict) : this.record(flow, verdict)
    }
    const first = this.fallbacks.take(flow)
    if (first === null) return this.attempt(flow)
    return first.then(failure => {
      if (failure !== null) this.counters.fallbacks++
      return failure ?? this.attempt(flow)
    })
  }

  private attempt(flow: NamedFlow): Promise<FlowVerdict> {
    // A copy, so that the function cannot change a destination that the rules have allowed.
    const answer = (async () => this.context.options.connect!({ ...flow }))()
    const verdict = this.withDeadline(
      flow,
      answer.then(given => this.applyAnswer(flow, given)),
    )
    // `withDeadline` no longer reports errors once it has refused the flow, after a timeout or at the close.
    let isDecided = false
    answer.catch(error => isDecided && this.report(error, flow))
    void verdict.then(() => (isDecided = true))
    this.fallbacks.add(
      flow,
      verdict.then(final => (isFailure(final) ? final : null)),
    )
    return verdict
  }

  report(thrown: unknown, given: GatewayFlow | NamedFlow): void {
    const { node, options } = this.context
    const flow = 'name' in given ? given : this.names.toNamedFlow(given)
    const error = thrown instanceof Error ? thrown : new Error(inspect(thrown), { cause: thrown })
    const text = `refused ${flow.protocol} to ${flow.name ?? flow.address}, port ${flow.port}: ${error.message}`
    this.counters.failed++
    // Without permission, the host sends no pings. All other errors come from a function, a mock or a module.
    const isDenied = (error as StackError).code === 'ERR_PERMISSION'
    node.runtime.deviations.note({
      kind: isDenied ? 'skipped' : 'code',
      place: 'gateway',
      count: 1,
      unit: 'flow',
      text,
      remedy: 'remove the cause of the error, and repeat the run',
    })
    node.events.add('error', 'gateway.failed', text)
    // In a tick of its own, so that a listener that throws cannot leave a relay half way.
    if (options.onError === undefined) process.emitWarning(text, 'PutnextWarning')
    else process.nextTick(options.onError, error, flow)
  }

  private record(flow: NamedFlow, verdict: FlowVerdict): FlowVerdict {
    const { protocol, name, address, port } = flow
    const { action } = verdict
    if (isFailure(verdict)) this.names.list.addDeclined(name ?? address, flow)
    else if (verdict !== FORBID) this.names.listCall(flow)
    this.counters[action]++
    if (this.calls.length < CALLS_MAX) this.calls.push({ protocol, name, address, port, action })
    return verdict
  }

  private withDeadline(flow: NamedFlow, verdict: Promise<FlowVerdict>): Promise<FlowVerdict> {
    const { decideMs } = this.context.limits
    return new Promise(resolve => {
      const end = (final: FlowVerdict): void => {
        clearTimeout(timer)
        if (this.pending.delete(end)) resolve(this.record(flow, final))
      }
      const fail = (error: unknown): void => {
        if (this.pending.has(end)) this.report(error, flow)
        end(REFUSE)
      }
      const timer = setTimeout(() => {
        this.counters['timed-out']++
        fail(new StackError('ERR_TIMED_OUT', `there was no decision within ${decideMs} ms (limits.decideMs)`))
      }, decideMs).unref()
      this.pending.add(end)
      verdict.then(end, fail)
    })
  }

  private async applyAnswer(flow: NamedFlow, answer: ConnectAnswer): Promise<FlowVerdict> {
    if (answer === 'refuse' || answer === 'drop') {
      if (flow.name === HOST_NAME) this.reportHostPort(flow.port, answer)
      return { action: answer }
    }
    if (answer === 'pass') return this.pass(flow, [])
    const { redirect, server, tls, modules: listed } = checkAnswer(answer, flow)
    const modules = flow.protocol === 'icmp' ? [] : await Promise.all(listed.map(one => this.load(one)))
    if (redirect !== undefined) return passTo(await this.resolveHost(redirect.host), redirect.port, modules)
    if (server === undefined) return this.pass(flow, modules)
    // No mistake: a browser tries QUIC first, and then falls back to TCP.
    if (flow.protocol !== 'tcp') return REFUSE
    const { Mocks } = await import('./mocks/mocks.ts')
    this.mocks ??= new Mocks(this.context)
    return { action: 'serve', modules, serve: this.mocks.prepare(flow, server, tls) }
  }

  /** A function that refuses all but its mocks also closes the ports that the user has opened. */
  private reportHostPort(port: number, answer: string): void {
    if (this.hasDeclinedHostPort) return
    this.hasDeclinedHostPort = true
    const text = `connect answered '${answer}' for host port ${port}; to open it, answer 'pass' for the name ${HOST_NAME}`
    this.context.node.events.add('info', 'gateway.declined', text)
  }

  private pass(flow: NamedFlow, modules: readonly FlowModule[]): FlowVerdict | Promise<FlowVerdict> {
    const to = (addresses: readonly string[]): FlowVerdict => passTo(addresses, flow.port, modules)
    const found = this.names.hostAddresses(flow)
    return found instanceof Promise ? found.then(to) : to(found)
  }

  private async resolveHost(host: string): Promise<readonly string[]> {
    const { outside } = this.context.options
    if (outside) return (await outside.lookup(host)).addresses
    return (await lookup(host, { all: true })).map(({ address }) => address)
  }

  /** Loads each file once. @throws StackError if there is no such module */
  private async load({ module, ...rest }: FlowModule): Promise<FlowModule> {
    if (typeof module !== 'string') return { module, ...rest }
    const { node } = this.context
    const { registry } = node.runtime
    const source = { registry, directory: '.', load: (file: string) => node.loadModules(file) }
    if (!this.moduleNames.has(module)) this.moduleNames.set(module, nameOfModule(module, source))
    return { module: registry.find(await this.moduleNames.get(module)!), ...rest }
  }

  close(): void {
    for (const end of this.pending) end(REFUSE)
    this.mocks?.close()
  }
}

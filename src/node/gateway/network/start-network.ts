/** A network for child processes: a guest, its node and the root of its mocks. */

import { StackError } from '../../../stack/base/errors.ts'
import { requireNode } from '../../../stack/base/other-runtime.ts'
import type { Verdict } from '../../../stack/base/verdict.ts'
import { checkVerdict, deviationTexts, type VerdictRules } from '../../../stack/base/verdict-rules.ts'
import type { GuestProgram, GuestSpawnOptions } from '../../../stack/host/guest/guest.ts'
import type { NodeEvent } from '../../base/event-log.ts'
import { expectedKinds } from '../../base/expected-deviations.ts'
import { affectsDataPath, type FailedModule } from '../../base/failed-module.ts'
import { formatFailure } from '../../base/failure-words.ts'
import type { Features } from '../../features.ts'
import type { Node } from '../../node.ts'
import type { GatewayCall } from '../decide.ts'
import { readFaultEvents } from '../faults/fault-events.ts'
import { type GatewayFault, readFaults, type WarnOfFault, warnOfValues } from '../faults/fault-options.ts'
import type { PublishedPort } from '../relay/published-port.ts'
import { type GuestNode, type GuestNodeOptions, nodeCode } from './guest-node.ts'
import { isLogged } from './logged-deviations.ts'
import { checkNetworkOptions } from './network-options.ts'
import { type OpenNetwork, openNetwork } from './open-network.ts'
import { type NetworkRunOptions, type NetworkRunResult, runToEnd } from './run.ts'

/**
 * The options of {@link startNetwork}. With a `name`, the network's node gets a control port, through which `putnext`
 * commands and the web UI can reach it.
 *
 * docs/guides/exec.md describes rules, faults and events.
 */
export type GuestNetworkOptions = Pick<
  GuestNodeOptions,
  | 'connect'
  | 'onError'
  | 'onRefused'
  | 'allow'
  | 'hostPorts'
  | 'publish'
  | 'subnets'
  | 'impair'
  | 'limits'
  | 'name'
  | 'modules'
  | 'mtu'
> & {
  /** Faults at a time after the start of the first program, such as `at 5s: cut db:5432 for=3s`. */
  readonly events?: readonly string[] | undefined
  /** Makes `close` reject if the network's verdict has a warning, such as late packets. */
  readonly strict?: boolean | undefined
}

const warn: WarnOfFault = (code, text) => process.emitWarning(text, 'PutnextWarning', code)

/** A test runner's fake timers never fire by themselves, so the node would hang. Only real ones have these members. */
export function checkRealTimers(): void {
  const [immediate, timeout] = [setImmediate(() => {}), setTimeout(() => {})]
  const areReal = '_onImmediate' in Object(immediate) && '_onTimeout' in Object(timeout)
  clearTimeout(timeout)
  if (!areReal)
    throw new StackError('ERR_NOT_SUPPORTED', 'fake timers are on, but a network runs in real time', {
      hint: "call vi.useRealTimers() or mock.timers.reset() first, or fake only the date: toFake: ['Date']",
    })
  clearImmediate(immediate)
}

/** An isolated network for unmodified programs. `src/entry/gateway.ts` documents it. */
export class GuestNetwork {
  /** The node that runs the gateway. */
  readonly node: Node
  /**
   * The first 10,000 flows, each with the action that the gateway took. An attempt that a partition dropped is missing,
   * because it never reached the gateway. If `/etc/hosts` has several names for an address and there is no `connect`, a
   * call has the first name.
   */
  readonly calls: readonly GatewayCall[]
  /**
   * The CA certificate of the mock servers as PEM, for programs that ignore the environment variables which name it.
   * Null without the option `connect`.
   *
   * The certificate is added to the usual ones in the guest:
   *
   * - Read-only mounts cover the system's CA bundle and the files named by git's `http.sslCAInfo`. So
   *   `update-ca-certificates` cannot replace the bundle.
   * - Putnext sets `SSL_CERT_FILE`, `REQUESTS_CA_BUNDLE`, `HTTPLIB2_CA_CERTS`, `GRPC_DEFAULT_SSL_ROOTS_FILE_PATH` and
   *   `NODE_EXTRA_CA_CERTS`. It sets `CURL_CA_BUNDLE` too, unless `SSL_CERT_DIR` is set.
   * - It changes `GIT_SSL_CAINFO`, `PIP_CERT`, `AWS_CA_BUNDLE`, `CARGO_HTTP_CAINFO` and `npm_config_cafile` only if you
   *   have set them.
   *
   * Your value of such a variable may be a CA bundle, or a folder that `openssl rehash` has prepared.
   */
  readonly certificate: string | null
  /** The published ports, in the order of the option `publish`. A requested port 0 is replaced by the actual port. */
  readonly published: readonly PublishedPort[]
  /** @internal */
  rules: VerdictRules = {}
  private readonly network: OpenNetwork
  private readonly running: GuestNode
  private isClosing = false

  /** @internal */
  constructor(network: OpenNetwork, running: GuestNode, report = warn) {
    this.node = running.node
    this.calls = running.gateway.decider.calls
    this.certificate = network.root?.certificate ?? null
    this.published = running.gateway.published
    this.network = network
    this.running = running
    const onEvent = ({ level, name, text }: NodeEvent): void => {
      if (name === 'stream.module-fault' || (level === 'warn' && /^(gateway|module)\./.test(name)))
        report(name, text)
    }
    for (const event of this.node.events.since()) onEvent(event)
    this.node.events.listen(onEvent)
  }

  /** After `close`: the number of connections whose server or mock did not receive all data that the programs sent. */
  get undelivered(): number {
    return this.running.gateway.drain.lost
  }

  /** The modules that have failed, and were neither replaced nor dismissed. They stay listed after `close`. */
  get failedModules(): readonly FailedModule[] {
    return this.running.lastFailures ?? this.node.failedModules()
  }

  /** Returns the ways in which the network has deviated from its settings. They stay listed after `close`. */
  verdict(): Verdict {
    return this.running.lastVerdict ?? this.node.verdict()
  }

  /** Starts a program, by default with pipes. @throws StackError if it cannot be started */
  spawn(
    command: string,
    args: readonly string[] = [],
    options: Omit<GuestSpawnOptions, 'foreground' | 'ignoresHangup'> = {},
  ): GuestProgram {
    checkNetworkOptions('spawn', options)
    checkRealTimers()
    if (typeof command !== 'string' || !Array.isArray(args))
      throw new StackError('ERR_BAD_ARGUMENT', 'give the command, then a list of arguments, then options')
    return this.network.spawn(command, args, { ...options, stdio: options.stdio ?? 'pipe' })
  }

  /** Runs a program until it exits, and collects its output. Rejects only if the program cannot be started. */
  async run(
    command: string,
    args: readonly string[] = [],
    options: NetworkRunOptions = {},
  ): Promise<NetworkRunResult> {
    checkNetworkOptions('run', options)
    const { input, timeout, maxBuffer, ...forSpawn } = options
    return runToEnd(this.spawn(command, args, forSpawn), options)
  }

  /**
   * Replaces all current faults, including those that events have added. Open connections are affected too.
   * @throws StackError if a fault is invalid; nothing changes then
   */
  impair(...faults: readonly (GatewayFault | readonly GatewayFault[])[]): void {
    const checked = readFaults(faults.flat())
    warnOfValues({ faults: checked }, warn)
    this.running.player.undo()
    this.running.faults.set(checked)
  }

  /**
   * Schedules events, such as `at 5s: cut db:5432 for=3s`. Their times count from this call, or from the start of the
   * first program if that is later. An event without `at` happens immediately. Without a destination, `join` ends all
   * cuts, and `clear` removes all impairments. At most 1,000 events can be pending, and they do not keep the process
   * alive. About 20 cuts and impairments can be active at once, because each is a module on the link.
   * @throws StackError if an event is invalid; no event is scheduled then
   */
  play(...events: readonly (string | readonly string[])[]): void {
    const checked = readFaultEvents(events.flat())
    this.running.player.add(checked)
    warnOfValues({ events: checked }, warn)
  }

  /**
   * Kills the programs that are still running, and stops the node. In between, it waits at most `timeout` ms to deliver
   * the data that the programs have sent.
   * @throws StackError `ERR_MODULE_FAULT` from the first call, after all is closed, if a module of the link has failed;
   * with `strict`, also for any other deviation
   */
  async close(options: { readonly timeout?: number } = {}): Promise<void> {
    checkNetworkOptions('close', options)
    checkRealTimers()
    const isFirst = !this.isClosing
    this.isClosing = true
    await this.network.close(options.timeout)
    // A flow's module that fails ends its flow, which the program sees.
    const failure = this.failedModules.find(affectsDataPath)
    if (isFirst && failure !== undefined)
      throw new StackError('ERR_MODULE_FAULT', formatFailure(failure), {
        hint: 'fix the module; if the failure is intended, call network.node.dismissFailures() before the close',
      })
    const warnings = isFirst ? checkVerdict(this.verdict(), this.rules).filter(one => !isLogged(one)) : []
    for (const text of deviationTexts(warnings)) warn('PUTNEXT_DEVIATION', text)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}

/** @throws StackError if the options are wrong, or the network cannot be made */
export async function startNetwork(
  features: Features,
  options: GuestNetworkOptions = {},
): Promise<GuestNetwork> {
  checkNetworkOptions('startNetwork', options)
  requireNode('putnext/gateway', process.versions)
  checkRealTimers()
  const { events = [], strict, ...plan } = options
  const rules = { isStrict: strict, expect: expectedKinds() }
  const network = await openNetwork(
    { ...plan, timed: readFaultEvents(events) },
    async () => nodeCode(features),
    warn,
  )
  try {
    return Object.assign(new GuestNetwork(network, await network.startNode()), { rules })
  } catch (error) {
    await network.close()
    throw error
  }
}

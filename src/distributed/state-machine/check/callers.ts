/** Programs on the nodes of a simulated lab, which call a group until they are asked to stop. */

import { isDeepStrictEqual } from 'node:util'
import { chance, logUniform, pick } from '../../../lab/sim/fault-kinds.ts'
import type { NodeHost } from '../../../node/node-host.ts'
import { delay } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { Random } from '../../../stack/base/prng.ts'
import type { Recorder } from '../../campaign/recorder.ts'
import type { Survivor } from '../../campaign/recovery.ts'
import { encodeArgument } from '../calls.ts'
import { connectStateMachine, type StateMachineCallOptions } from '../client/connect.ts'
import type { StateMachine, StateMachineChange } from '../definition.ts'
import { groupMistake } from './judge.ts'
import {
  type FinalLedger,
  INJECTED_FAILURE_CODE,
  type LedgerCommand,
  type LedgeredMachine,
  type NumberedCall,
} from './ledger.ts'
import type { SubjectVersions } from './versions.ts'

type CallOptions = StateMachineCallOptions & StateMachineChange
type Client = Record<string, (call?: NumberedCall, options?: CallOptions) => Promise<unknown>>

/**
 * The clients of a node, and the longest pause of each of their programs, in ms. Busy programs share a client, so their
 * calls share its session. An idle client still believes in a leader that has been replaced.
 */
const CLIENTS = [[250, 250], [2_000], [2_000]]
/** With the short timeout calls end during an outage; with the long one they are retried through it. */
const TIMEOUTS_MS = [300, 10_000, 10_000]
const RECONNECT_MS = 200

/** Pause of a program between two waits for a change, in ms. */
const WAIT_PAUSE_MS = 300

const isInjectedFailure = (error: unknown): boolean =>
  error instanceof Error && 'code' in error && error.code === INJECTED_FAILURE_CODE
const hasFailed = (error: unknown): boolean =>
  isInjectedFailure(error) || (error instanceof StackError && !error.mayHaveRun)

export interface CallersOptions {
  readonly versions: SubjectVersions
  /** Whether the members get new code. The clients have its added command, and one has its version, from the start. */
  readonly upgrades: boolean
  readonly ledgered: LedgeredMachine
  readonly recorder: Recorder
  readonly random: Random
  readonly members: readonly string[]
}

export class CheckCallers {
  private readonly options: CallersOptions
  /** By node, of its latest incarnation. */
  private readonly incarnations = new Map<
    string,
    { clients: Promise<Client>[]; ended: Promise<unknown>; woken: Promise<void> }
  >()
  private calls = 0
  private isStopped = false

  constructor(options: CallersOptions) {
    this.options = options
  }

  /** Call it each time a node starts. The programs end with the node. */
  begin(node: NodeHost): void {
    const { ledgered, upgrades } = this.options
    const [first, extended, last] = ledgered.releases
    const clients = (upgrades ? [extended, extended, last] : [first, first, first]).map(one =>
      this.connect(node, one),
    )
    const programs = CLIENTS.flatMap((pauses, at) => pauses.map(ms => this.run(node, clients[at]!, ms)))
    this.incarnations.set(node.name, {
      clients,
      ended: Promise.all(programs),
      woken: this.wait(node, clients[0]!),
    })
  }

  /** Stops the programs. @returns them and their clients, all of which must work again */
  stop(): Survivor[] {
    this.isStopped = true
    return [...this.incarnations].flatMap(([name, { clients, ended }]) => [
      { name: `a program on ${name}`, use: () => ended },
      ...clients.map(client => ({ name: `a client on ${name}`, use: () => this.useOnce(client) })),
    ])
  }

  /** With no further call, a scheduled command must run, and end all waits. */
  alarm(): Survivor {
    const ring = async (): Promise<void> => {
      const incarnations = [...this.incarnations.values()]
      const client = await incarnations[0]!.clients[0]!
      await client['setAlarm']!()
      await client['hasRung']!(undefined, { changedFrom: false })
      await Promise.all(incarnations.map(incarnation => incarnation.woken))
    }
    let rung: Promise<void> | undefined
    return { name: 'the wait for a scheduled command', use: () => (rung ??= ring()) }
  }

  /** Reads the ledger, and closes the clients. */
  async finish(): Promise<FinalLedger> {
    const clients = await Promise.all(
      [...this.incarnations.values()].flatMap(incarnation => incarnation.clients),
    )
    const closing = await clients[0]!['closing']!()
    for (const client of clients) await client['close']!()
    return closing as FinalLedger
  }

  private async connect(node: NodeHost, machine: StateMachine): Promise<Client> {
    const { members } = this.options
    for (;;)
      try {
        return (await connectStateMachine(node, machine, { members })) as unknown as Client
      } catch {
        await delay(node.runtime, RECONNECT_MS)
      }
  }

  private async run(node: NodeHost, connected: Promise<Client>, pauseMsMax: number): Promise<void> {
    const { random } = this.options
    const client = await connected
    while (!this.isStopped) {
      // The history has the error.
      await this.callAny(client, pick(random, TIMEOUTS_MS)).catch(() => {})
      await delay(
        node.runtime,
        chance(random, 0.5) ? random.below(pauseMsMax) : logUniform(random, 1, pauseMsMax),
      )
    }
  }

  /** Waits for changes of the answers to queries. An answer has its place in the ledger, so each command changes it. */
  private async wait(node: NodeHost, connected: Promise<Client>): Promise<void> {
    const { versions, ledgered } = this.options
    const client = await connected
    for (; !this.isStopped; await delay(node.runtime, WAIT_PAUSE_MS)) {
      try {
        const call = this.randomCall('queries')
        const changedFrom = await this.call(client, 'ask', call, {})
        if (this.isStopped) return
        if (isDeepStrictEqual(await this.call(client, 'ask', call, { changedFrom }), changedFrom))
          ledgered.recordingMistakes(() => {
            throw groupMistake('order', `a wait for ${versions.formatCall(call)} ends without a change`)
          })
      } catch {
        // The history has the error.
      }
    }
  }

  private async useOnce(client: Promise<Client>): Promise<unknown> {
    return this.callAny(await client, Math.max(...TIMEOUTS_MS))
  }

  private async callAny(client: Client, timeoutMs: number): Promise<unknown> {
    const { versions, ledgered, upgrades, random } = this.options
    if (versions.subjectFor(ledgered.latest).commands.length === 0 || chance(random, 0.4))
      return this.call(client, 'ask', this.randomCall('queries'), { timeoutMs })
    const mode = chance(random, 0.1) ? 'doomed' : upgrades && chance(random, 0.25) ? 'added' : 'run'
    return this.call(client, mode, this.randomCall('commands'), { timeoutMs }).catch(error => {
      if (!isInjectedFailure(error)) throw error
    })
  }

  private randomCall(kind: 'commands' | 'queries'): NumberedCall {
    const { versions, ledgered, random } = this.options
    const { version, state } = ledgered.latest
    const subject = versions.subjectFor({ version })
    // Without a query of the user's, the answer still has its place in the ledger.
    const call =
      subject[kind].length === 0
        ? { name: 'for the ledger', argument: encodeArgument(subject.machine, '', undefined) }
        : ledgered.recordingMistakes(() => subject.randomCall(pick(random, subject[kind]), random, state))
    return { ...call, version, id: this.calls++ }
  }

  private call(
    client: Client,
    f: LedgerCommand | 'ask',
    call: NumberedCall,
    options: CallOptions,
  ): Promise<unknown> {
    return this.options.recorder.client().do({ f, value: call }, () => client[f]!(call, options), hasFailed)
  }
}

/** An agent as the launcher sees it. */

import { setTimeout as delay } from 'node:timers/promises'
import { VERSION } from '../../node/base/version.ts'
import { StackError } from '../../stack/base/errors.ts'
import { deserializeStackError, serializeError } from '../../stack/base/serialized-error.ts'
import { compiledFile } from '../../stack/host/package-path.ts'
import type { AgentGreeting, ShareSteps, StepName } from './agent.ts'
import { AgentChannel } from './channel.ts'
import type { AgentSettings } from './confine.ts'
import type { CommandWords } from './engine.ts'
import type { EngineProcess } from './engine-process.ts'
import { PROTOCOL_VERSION, readTaskResult, send } from './messages.ts'

/** Longest time for a login and the agent's start, as a multiple of the silence, and at least in ms. */
const LOGIN_TIMEOUT_FACTOR = 6
const LOGIN_MS = 60_000
/** Longest wait for the engine's command to end and give its reason, once its output has ended, in ms. */
const REASON_MS = 3_000

const SAME_VERSIONS_HINT = 'install the same versions of Node and Putnext at the same paths on every machine'
/** Without this check, a missing Putnext would be reported as a stack trace of Node. */
const CHECK_PATHS = `for file in "$1" "$2"; do [ -e "$file" ] || { echo "$file is missing: ${SAME_VERSIONS_HINT}" >&2; exit 127; }; done; exec "$@"`

/** The command that an engine runs on each machine. */
export function agentCommand(settings: AgentSettings): CommandWords {
  return [
    'sh',
    '-c',
    CHECK_PATHS,
    'sh',
    process.execPath,
    compiledFile('lab/agent.js'),
    JSON.stringify(settings),
  ]
}

/** @throws StackError `ERR_PROTOCOL` unless the machine has this Putnext, and this major version of Node */
export function checkVersions(machine: string, { protocol, putnext, node }: AgentGreeting): void {
  const describe = (putnext: string, protocol: number, node: string): string =>
    `Putnext ${putnext} (protocol ${protocol}) on Node ${Number.parseInt(node, 10)}`
  const there = describe(putnext, protocol, node)
  const here = describe(VERSION, PROTOCOL_VERSION, process.versions.node)
  if (there !== here)
    throw new StackError('ERR_PROTOCOL', `the machine ${machine} has ${there}, but this one has ${here}`, {
      hint: SAME_VERSIONS_HINT,
    })
}

/** @param silentMachines - the machines that are silent, or about to count as silent */
export function silenceError(silentMachines: readonly string[], silenceMs: number): StackError {
  const time = `silent for ${silenceMs / 1_000} s`
  const message =
    silentMachines.length === 1
      ? `the machine ${silentMachines[0]} was ${time}`
      : `the machines ${silentMachines.join(', ')} were ${time}, so the network of this machine may have failed`
  return new StackError('ERR_TIMED_OUT', message, {
    hint: 'to outlast a pause, allow more time with --silence',
  })
}

export class RemoteAgent {
  readonly name: string
  readonly channel: AgentChannel
  private readonly process: EngineProcess
  private readonly report: (text: string) => void
  /** Rejects with the reason when the machine is lost. */
  private lost: Promise<never> | undefined
  private isListening = false
  /** All agents of the lab. */
  private readonly all: readonly RemoteAgent[]

  constructor(
    name: string,
    process: EngineProcess,
    report: (text: string) => void,
    all: readonly RemoteAgent[],
  ) {
    this.all = all
    this.name = name
    this.process = process
    this.report = report
    this.channel = new AgentChannel(process.child.stdout, process.child.stdin)
  }

  /** Waits for the greeting, and watches the machine from then on. */
  async connect(silenceMs: number, onLost: (error: StackError) => void): Promise<AgentGreeting> {
    const limitMs = Math.max(LOGIN_MS, LOGIN_TIMEOUT_FACTOR * silenceMs)
    const greeting = await Promise.race([this.channel.greeting<AgentGreeting>(), delay(limitMs, null)])
    if (!greeting) {
      const reason = greeting === null ? `no answer for ${limitMs / 1_000} s` : await this.exitReason()
      throw new StackError('ERR_HOST', `the lab cannot start on the machine ${this.name}: ${reason}`)
    }
    this.isListening = true
    checkVersions(this.name, greeting)
    this.lost = this.watch(silenceMs)
    this.lost.catch(onLost)
    return greeting
  }

  async step<Name extends StepName>(
    name: Name,
    input: Parameters<ShareSteps[Name]>[0],
  ): Promise<Awaited<ReturnType<ShareSteps[Name]>>> {
    const stream = this.channel.open(name)
    send(stream, input)
    const result = await readTaskResult<Awaited<ReturnType<ShareSteps[Name]>>>(stream, this.report)
      .catch((error: unknown) =>
        Promise.reject(deserializeStackError(serializeError(error), `on ${this.name}: `)),
      )
      .finally(() => stream.destroy())
    return result === undefined ? await this.lost! : result
  }

  /** Tells the agent to end. Resolves when it has, or at once if it is unreachable. */
  async stop(): Promise<void> {
    this.process.child.stdin.end()
    if (this.isListening) await this.process.ended
  }

  private async watch(silenceMs: number): Promise<never> {
    const end = await this.channel.run(silenceMs).catch((error: Error) => error)
    this.isListening = false
    if (end === 'silent')
      throw silenceError(
        this.all.flatMap(({ name, channel }) => (channel.isQuiet ? name : [])),
        silenceMs,
      )
    const reason = end === 'closed' ? await this.exitReason() : `its output is damaged: ${end.message}`
    throw new StackError('ERR_CONN_RESET', `the agent on the machine ${this.name} has ended: ${reason}`)
  }

  private exitReason(): Promise<string> {
    return Promise.race([this.process.ended, delay(REASON_MS, 'its output has ended')])
  }
}

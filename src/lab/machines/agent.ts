/** The agent: the one process that an engine starts on each machine. It makes that machine's share of a lab. */

import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { connect, Socket } from 'node:net'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import { VERSION } from '../../node/base/version.ts'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { serializeError } from '../../stack/base/serialized-error.ts'
import { availableCpus } from '../../stack/host/process/resource-limits.ts'
import { MEMORY_DIRECTORY } from '../../stack/host/shared-memory.ts'
import { loadShim } from '../../stack/host/shim.ts'
import { checkHosts } from '../netns/hosts/check.ts'
import { machineNote } from '../netns/launched-lab.ts'
import { type MachineRoundTrip, probeTunnels, type RelaySettings, startRelay } from '../netns/relay.ts'
import { removeLab } from '../netns/remove.ts'
import type { RunningLab } from '../netns/running-lab.ts'
import { bringUp } from '../netns/up.ts'
import { kernelHasIpv6 } from '../netns/without-ipv6.ts'
import type { Topology } from '../topology/topology.ts'
import { serveRun } from './agent-run.ts'
import { AgentChannel, joinStreams } from './channel.ts'
import { type AgentSettings, PARENT_FD, TUNNEL_FD } from './confine.ts'
import { type LogChunks, LogFollower } from './log-copies.ts'
import { PROTOCOL_VERSION, readMessages, send, type TaskReply } from './messages.ts'
import { pathWithOwnPrograms } from './own-programs.ts'
import { checkDigests, type FileDigests } from './same-files.ts'

/** Time in which the nodes may end in order, in ms. The kernel then kills the rest. */
export const AGENT_END_MS = 5_000

/** A relay waits longer than the launcher, which gives the better message if a whole machine has died. */
const RELAY_TIMEOUT_FACTOR = 2
/** Bounds of the wait for a tunnel's first answer, in ms. Between them, it is as long as the silence. */
const [PROBE_MS_MIN, PROBE_MS_MAX] = [10_000, 120_000]

/** Slurm may count the CPUs of a step without binding the step to them. */
const ownCpus = (): number => Math.min(availableCpus(), Number(process.env['SLURM_CPUS_ON_NODE']) || Infinity)

export interface AgentGreeting {
  readonly protocol: number
  readonly putnext: string
  readonly node: string
  readonly hasIpv6: boolean
  readonly addresses: readonly string[]
  readonly port: number
  readonly cpus: number
}

interface LinksStep {
  readonly topology: Topology
  readonly files: FileDigests
  readonly peers: RelaySettings['peers']
  readonly cwd: string
  /** The tunnels' key, in hexadecimal. */
  readonly key: string
  /** The files of the lab's CA, by name. */
  readonly trust: Readonly<Record<string, string>>
}

/** The steps that bring a share up. The launcher lets all machines finish one step before it begins the next. */
export class ShareSteps {
  private readonly features: Features
  lab: RunningLab | undefined
  say: (text: string) => void = () => {}
  private readonly silenceMs: number
  private readonly fail: (error: Error) => void
  private startNodes = (): void => {}
  private up: Promise<unknown> | undefined
  private follower: LogFollower | undefined

  constructor(features: Features, silenceMs: number, fail: (error: Error) => void) {
    this.features = features
    this.silenceMs = silenceMs
    this.fail = fail
  }

  async clock(_: null): Promise<number> {
    return Date.now()
  }

  async links(step: LinksStep): Promise<null> {
    checkDigests(step.files)
    const faults = (await checkHosts(step.topology)).map(
      ({ path, message }) => `${path.join('.')}: ${message}`,
    )
    if (faults.length > 0) throw new StackError('ERR_BAD_CONFIG', faults.join('\n'))
    if (existsSync(step.cwd)) process.chdir(step.cwd)
    return await new Promise((resolve, reject) => {
      const beforeNodes = async (lab: RunningLab): Promise<void> => {
        await this.openTunnels(lab, step)
        resolve(null)
        await new Promise<void>(proceed => {
          this.startNodes = proceed
        })
      }
      // Even as root, the names of the namespaces belong in the lab's private directory, not in the machine's /run.
      const options = { shim: loadShim(), inUserNamespace: true, beforeNodes }
      this.up = bringUp(this.features, step.topology, { ...options, say: text => this.say(text) })
      this.up.catch(reject)
    })
  }

  probe(_: null): Promise<MachineRoundTrip[]> {
    return probeTunnels(this.lab!, Math.min(Math.max(this.silenceMs, PROBE_MS_MIN), PROBE_MS_MAX))
  }

  async nodes(_: null): Promise<null> {
    this.startNodes()
    await this.up
    return null
  }

  async logs(_: null): Promise<LogChunks> {
    this.follower ??= new LogFollower(this.lab!.directory.path)
    return this.follower.next()
  }

  private async openTunnels(lab: RunningLab, { key, trust, peers }: LinksStep): Promise<void> {
    this.lab = lab
    machineNote(lab.directory).write({ ...peers[lab.topology.machines!.here!]!, cpus: ownCpus() })
    for (const [name, text] of Object.entries(trust)) {
      mkdirSync(lab.directory.trust, { recursive: true })
      writeFileSync(join(lab.directory.trust, name), text, { mode: name.endsWith('.key') ? 0o600 : 0o644 })
    }
    const { ended } = await startRelay(lab, {
      fd: TUNNEL_FD,
      key: Buffer.from(key, 'hex'),
      peers,
      silenceMs: RELAY_TIMEOUT_FACTOR * this.silenceMs,
    })
    void ended.then(this.fail)
  }
}

export type StepName = 'clock' | 'links' | 'probe' | 'nodes' | 'logs'

async function serveStep(steps: ShareSteps, name: StepName, stream: Duplex): Promise<void> {
  const reply = (message: TaskReply<unknown>): void => void send(stream, message)
  try {
    const { value: input } = await readMessages<never>(stream).next()
    steps.say = say => reply({ say })
    reply({ result: await steps[name](input as never) })
  } catch (error) {
    reply({ error: serializeError(error) })
  }
  stream.end()
}

/** @param service - `run`, `socket NODE`, or the name of a step */
function serve(steps: ShareSteps, service: string, stream: Duplex): void {
  const [name, node = ''] = service.split(' ')
  if (name === 'run') void serveRun(stream)
  else if (name !== 'socket') void serveStep(steps, name as StepName, stream)
  else if (steps.lab === undefined) stream.destroy()
  else joinStreams(stream, connect({ path: steps.lab.directory.socket(node), allowHalfOpen: true }))
}

/** Serves the launcher until it closes the input or falls silent. @throws StackError if the relay dies */
export async function runAgent(
  features: Features,
  { port, silenceMs, addresses = [] }: AgentSettings,
): Promise<void> {
  process.env['PATH'] = pathWithOwnPrograms(join(MEMORY_DIRECTORY, 'putnext-bin'), process.env['PATH'])
  const channel = new AgentChannel(process.stdin, process.stdout)
  const versions = { protocol: PROTOCOL_VERSION, putnext: VERSION, node: process.versions.node }
  channel.greet<AgentGreeting>({ ...versions, hasIpv6: kernelHasIpv6(), addresses, port, cpus: ownCpus() })
  let steps: ShareSteps | undefined
  try {
    await new Promise((resolve, reject) => {
      const share = new ShareSteps(features, silenceMs, reject)
      steps = share
      new Socket({ fd: PARENT_FD }).on('error', resolve).on('close', resolve).resume()
      channel.run(silenceMs, (service, stream) => serve(share, service, stream)).then(resolve, reject)
    })
  } finally {
    if (steps?.lab !== undefined)
      await Promise.race([removeLab(features, steps.lab.directory, loadShim()), delay(AGENT_END_MS)])
  }
}

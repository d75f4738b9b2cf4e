/**
 * The launcher: the background process that holds the streams to a lab's agents, from `lab up --on` until the lab ends.
 * Commands reach the machines through its sockets.
 *
 * Nodes start only after all links between machines work, in no particular order across machines.
 */
import { randomBytes } from 'node:crypto'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { counted } from '../../stack/base/text/quantities.ts'
import { listenOnSocket } from '../../stack/host/socket-file.ts'
import { labCertifier } from '../lab-feature.ts'
import { untilServing } from '../netns/late-services.ts'
import { addRelease, type MachineGrant } from '../netns/launched-lab.ts'
import { withoutIpv6 } from '../netns/without-ipv6.ts'
import { LabJournal } from '../state/journal.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import { agentSocket, copiedLogs } from '../state/launcher-state.ts'
import { machineOf } from '../topology/placement.ts'
import type { Topology } from '../topology/topology.ts'
import { chooseAddresses } from './addresses.ts'
import { AGENT_END_MS, type AgentGreeting } from './agent.ts'
import { joinStreams } from './channel.ts'
import { type ClockOffset, checkClocks } from './clocks.ts'
import type { CommandWords, EngineTools } from './engine.ts'
import { EngineProcess } from './engine-process.ts'
import { parseEngine } from './engines.ts'
import type { LaunchPlan, LaunchResult } from './launch.ts'
import { saveLogChunks } from './log-copies.ts'
import { readLines } from './messages.ts'
import { agentCommand, RemoteAgent } from './remote-agent.ts'
import type { RoundTripBetween } from './round-trips.ts'
import { digestsFor } from './same-files.ts'

const KEY_BYTES = 32
/** Interval of the line that names a long wait, in ms. */
const PROGRESS_INTERVAL_MS = 10_000
/** Longest wait for the agents to end, in ms. An agent that takes longer still ends by itself. */
const STOP_MS = AGENT_END_MS + 2_000
/** Most logins in progress. By default sshd drops some beyond 10, and a jump host sees them all. */
const CONCURRENT_LOGINS_MAX = 8
/** Interval at which the logs are copied, and the longest wait for their last copy, in ms. */
const [LOGS_MS, LAST_LOGS_MS] = [1_000, 2_000]

interface GreetedMachine extends AgentGreeting {
  readonly name: string
  /** The address at which the engine has reached it. */
  readonly loginAddress: string | undefined
}

export class Launcher {
  private readonly features: Features
  private readonly plan: LaunchPlan
  private readonly directory: LabDirectory
  private readonly journal: LabJournal
  /** Aborted with the reason when the lab must end. */
  private readonly lifetime: AbortController
  private readonly report: (text: string) => void
  private readonly agents: RemoteAgent[] = []
  private readonly holders: EngineProcess[] = []

  constructor(
    features: Features,
    plan: LaunchPlan,
    directory: LabDirectory,
    lifetime: AbortController,
    report: (text: string) => void,
  ) {
    this.features = features
    this.plan = plan
    this.directory = directory
    this.journal = new LabJournal(directory.journal)
    this.lifetime = lifetime
    this.report = report
  }

  async bringUp(id: string): Promise<LaunchResult> {
    const { agents, directory, plan } = this
    const greetings = await this.startAgents(id)
    let topology: Topology = {
      ...plan.topology,
      machines: { names: agents.map(({ name }) => name), here: null },
    }
    const lacking = agents.find((_, machine) => !greetings[machine]!.hasIpv6)
    if (lacking !== undefined) {
      this.report(`the kernel of ${lacking.name} has no IPv6: the lab has IPv4 only`)
      topology = withoutIpv6(topology)
    }
    if (topology.nodes.some(node => labCertifier(this.features)?.certifies(node)))
      checkClocks(await Promise.all(agents.map(agent => this.measureClock(agent))))
    const grants = this.chooseGrants(greetings)
    const roundTrips = await this.makeLinks(topology, grants)
    await Promise.all(agents.map(agent => agent.step('nodes', null)))
    const stacks = topology.nodes.filter(({ kind }) => kind !== 'linux')
    for (const [machine, agent] of agents.entries())
      await this.forwardSocket(agentSocket(directory, machine), agent, 'run')
    for (const { name } of stacks)
      await this.forwardSocket(directory.socket(name), agents[machineOf(topology, name)]!, `socket ${name}`)
    // A service may need nodes of a machine that came up later than its own.
    await this.waitFor('services to be ready', untilServing(this.features, directory, topology.nodes))
    this.journal.write({ kind: 'up' })
    for (const machine of agents.keys()) void this.followLogs(machine)
    return { result: 'up', roundTrips, grants }
  }

  /** Ends the agents, and then the commands that hold their machines. */
  async stop(): Promise<void> {
    await Promise.race([Promise.all(this.agents.map(agent => agent.stop())), delay(STOP_MS)])
    for (const { child } of this.holders) child.stdin.end()
  }

  /** Fetches the last lines from the machines that still answer. */
  async copyLastLogs(): Promise<void> {
    await Promise.race([Promise.all(this.agents.map((_, at) => this.copyLogs(at))), delay(LAST_LOGS_MS)])
  }

  /** The lab must go on without a copy, as when the launcher's disk is full. */
  private copyLogs(machine: number): Promise<void> {
    return this.agents[machine]!.step('logs', null)
      .then(chunks => saveLogChunks(copiedLogs(this.directory), machine, chunks))
      .catch(() => {})
  }

  private async followLogs(machine: number): Promise<void> {
    for (; !this.lifetime.signal.aborted; await delay(LOGS_MS)) await this.copyLogs(machine)
  }

  private async startAgents(id: string): Promise<GreetedMachine[]> {
    const { on, request, port, silenceMs, topology } = this.plan
    this.directory.writeTopology(topology)
    const wanted = counted(topology.machines!.names.length, 'machine')
    const acquired = parseEngine(on).engine.acquire(request, this.tools(id), process.env)
    const waiting = (await this.waitFor(`${wanted} from ${on}`, acquired)).entries()
    const greeted: GreetedMachine[] = []
    const logIn = async (): Promise<void> => {
      for (const [at, { name, address, command, env }] of waiting) {
        const report = (text: string): void => this.report(`${name}: ${text}`)
        const login = this.start(command(agentCommand({ port, silenceMs })), env, report)
        const agent = new RemoteAgent(name, login, report, this.agents)
        this.agents.push(agent)
        const greeting = agent.connect(silenceMs, error => this.lifetime.abort(error))
        greeted[at] = { ...(await this.waitFor(`${name} to answer`, greeting)), name, loginAddress: address }
      }
    }
    await Promise.all(Array.from({ length: CONCURRENT_LOGINS_MAX }, logIn))
    return greeted
  }

  /** Reports the choice before it is tested, so that a user whose tunnels fail has seen it. */
  private chooseGrants(machines: readonly GreetedMachine[]): MachineGrant[] {
    const candidates = machines.map(({ name, addresses, loginAddress }) => ({
      name,
      cidrs: addresses,
      loginAddress,
    }))
    const addresses = chooseAddresses(candidates, this.plan.networks)
    return machines.map(({ name, port, cpus }, at) => {
      this.report(
        `${name} has ${counted(cpus, 'CPU')}, and gets its frames at ${addresses[at]}, UDP port ${port}`,
      )
      return { address: addresses[at]!, port, cpus }
    })
  }

  private async measureClock(agent: RemoteAgent): Promise<ClockOffset> {
    const beforeMs = Date.now()
    const thereMs = await agent.step('clock', null)
    return { name: agent.name, minMs: thereMs - Date.now(), maxMs: thereMs - beforeMs }
  }

  /** Makes the links on all machines, and probes the tunnels between them. */
  private async makeLinks(topology: Topology, peers: readonly MachineGrant[]): Promise<RoundTripBetween[]> {
    const { agents } = this
    this.directory.writeTopology(topology)
    const names = agents.map(({ name }) => name)
    const key = randomBytes(KEY_BYTES).toString('hex')
    const shared = { key, peers, cwd: process.cwd(), trust: await this.createCa(topology) }
    const linkSteps = agents.map((agent, here) => {
      const share = { ...topology, machines: { names, here } }
      return agent.step('links', { ...shared, topology: share, files: digestsFor(this.features, share) })
    })
    await Promise.all(linkSteps)
    const probed = Promise.all(agents.map(agent => agent.step('probe', null)))
    return (await this.waitFor('the tunnels to answer', probed)).flatMap((trips, here) =>
      trips
        .filter(({ machine }) => machine > here)
        .map(({ machine, roundTripMs }): RoundTripBetween => ({ machines: [here, machine], roundTripMs })),
    )
  }

  /** @returns the files of the lab's CA by name; none if the lab needs no CA */
  private async createCa(topology: Topology): Promise<Record<string, string>> {
    const { trust } = this.directory
    await labCertifier(this.features)?.beforeMachines(this.features, topology, this.directory)
    const names = existsSync(trust) ? readdirSync(trust) : []
    return Object.fromEntries(names.map(name => [name, readFileSync(join(trust, name), 'utf8')]))
  }

  /** Passes each connection to a local socket on to a service of an agent. */
  private forwardSocket(path: string, agent: RemoteAgent, service: string): Promise<void> {
    this.lifetime.signal.throwIfAborted()
    const server = createServer({ allowHalfOpen: true }, socket =>
      joinStreams(socket, agent.channel.open(service)),
    )
    return listenOnSocket(server, path)
  }

  /** Names a long wait again and again. @throws the reason of the lab's end, if that came meanwhile */
  private async waitFor<T>(description: string, work: Promise<T>): Promise<T> {
    const timer = setInterval(() => this.report(`waiting for ${description}`), PROGRESS_INTERVAL_MS)
    const result = await work.finally(() => clearInterval(timer))
    this.lifetime.signal.throwIfAborted()
    return result
  }

  private start(command: CommandWords, env?: NodeJS.ProcessEnv, report = this.report): EngineProcess {
    this.lifetime.signal.throwIfAborted()
    return new EngineProcess(command, { env, onStderr: report, journal: this.journal })
  }

  private tools(id: string): EngineTools {
    return {
      id,
      signal: this.lifetime.signal,
      report: this.report,
      releaseWith: command => addRelease(this.directory, command),
      run: async (command, { input = '', env } = {}) => {
        const { child, ended } = this.start(command, env)
        child.stdin.end(input)
        const [output, end] = await Promise.all([text(child.stdout).catch(() => ''), ended])
        if (child.exitCode !== 0) throw new StackError('ERR_HOST', end)
        return output
      },
      hold: async command => {
        const holder = this.start(command)
        this.holders.push(holder)
        const failure = holder.ended.then(end => new StackError('ERR_HOST', end))
        void failure.then(error => this.lifetime.abort(error))
        const { value: line } = await readLines(holder.child.stdout).next()
        if (line === undefined) throw await failure
        return line
      },
    }
  }
}

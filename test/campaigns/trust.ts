/**
 * A CA, a server and two clients in virtual time, under faults drawn from a seed. With an even seed, one clock is wrong
 * by as much as renewals tolerate, and no call may fail. With an odd seed, clocks are wrong by up to days. Every run
 * ends with the law of recovery, and then with a revocation in the settled world.
 */
import { judgeRecovery, type Survivor } from '../../src/distributed/campaign/recovery.ts'
import { RpcClient, RpcServer, rpcHandler } from '../../src/distributed/rpc/index.ts'
import { xdrInt } from '../../src/distributed/rpc/xdr/index.ts'
import type { InprocLab } from '../../src/entry/lab.ts'
import type { World } from '../../src/entry/sim.ts'
import { startLab } from '../../src/entry/sim.ts'
import { credentialsOf } from '../../src/features/trust/in-node.ts'
import { chance, formatFault, logUniform, permanentDelay, pick } from '../../src/lab/sim/fault-kinds.ts'
import { Prng } from '../../src/stack/base/prng.ts'

const MINUTE_MS = 60_000
const LIFETIME_MS = 20 * MINUTE_MS
const REFRESH_MS = 5 * MINUTE_MS
/** The faults surround the first renewal, in which certificates are ordered from minute 10 on. */
const FIRST_FAULT_MS = 9 * MINUTE_MS
const SETTLED_MS = 17 * MINUTE_MS
/** The documented time in which nodes recover from wrong clocks. */
const RECOVERY_MS = REFRESH_MS + 2 * MINUTE_MS
/** Time in which a revocation takes effect: a fetch on the slowest link, and a check of the open connections. */
const REVOCATION_MS = REFRESH_MS + 10_000

const NODES = ['ca', 'server', 'client', 'stolen']
const PLACE = { program: 0x2000_0200, version: 1 }
const SAME = { ...PLACE, name: 'SAME', procedure: 1, isIdempotent: true, argument: xdrInt, result: xdrInt }
const PORT = 7100

interface PlannedFault {
  readonly atMs: number
  /** An event of the lab, `revoke NODE`, or `power-off NODE`. */
  readonly what: string
}

class Site {
  readonly world: World
  readonly lab: InprocLab

  constructor(world: World, lab: InprocLab) {
    this.world = world
    this.lab = lab
  }

  get authority() {
    return this.world.node('ca').authority!
  }

  async serve(): Promise<void> {
    const server = new RpcServer(this.world.node('server'))
    server.add({ ...PLACE, name: 'TRUST', handlers: [rpcHandler(SAME, value => value)] })
    await this.world.until(server.listen({ port: PORT }))
  }

  connect(from: string): Promise<RpcClient> {
    const address = this.lab.topology.nodes
      .find(({ name }) => name === 'server')!
      .addresses[0]!.split('/')[0]!
    return RpcClient.connect(this.world.node(from), { address, port: PORT, transport: 'tcp' })
  }

  /** Calls the server after a new handshake. */
  async callAnew(from: string): Promise<void> {
    const client = await this.connect(from)
    await client.call(SAME, 1).finally(() => client.close())
  }

  async play(what: string): Promise<void> {
    const [action, node] = what.split(' ') as [string, string]
    const { world, lab } = this
    if (action === 'revoke')
      return void (await world.until(this.authority.revoke(node, 'key-compromise', 'a test')))
    if (action !== 'power-off') await lab.happen(what)
    else {
      await lab.happen(`kill ${node}`)
      world.machine(node).disk.losePower()
      await lab.happen(`start ${node}`)
    }
    if (node === 'server' && (action === 'restart' || action === 'power-off')) await this.serve()
  }

  /** The certificates that the server and the client present. */
  presented(): string {
    return ['server', 'client'].map(name => credentialsOf(this.world.node(name).runtime)!.own!.chain).join()
  }
}

const timeIn = (random: Prng, fromMs: number, untilMs: number): number =>
  fromMs + random.below(untilMs - fromMs)

function toleratedFaults(random: Prng): PlannedFault[] {
  const node = pick(random, ['ca', 'ca', 'server', 'client'])
  const seconds = timeIn(random, 90, LIFETIME_MS / 10 / 1_000)
  const atMs = timeIn(random, FIRST_FAULT_MS, SETTLED_MS)
  return [
    { atMs: FIRST_FAULT_MS, what: `clock ${node} wall=${pick(random, ['', '-'])}${seconds}s` },
    { atMs, what: pick(random, ['restart ca', 'power-off ca', `clock ${node}`]) },
  ]
}

function severeFaults(random: Prng, { topology }: InprocLab): PlannedFault[] {
  const anyTime = (): number => timeIn(random, FIRST_FAULT_MS, SETTLED_MS)
  const faults: PlannedFault[] = []
  const add = (start: string, end: string): void => {
    const atMs = anyTime()
    faults.push({ atMs, what: start }, { atMs: timeIn(random, atMs, SETTLED_MS), what: end })
  }
  for (const node of ['ca', pick(random, NODES)]) {
    const minutes = logUniform(random, 5, 30 * 1_440)
    add(`clock ${node} wall=${chance(random, 0.6) ? '' : '-'}${minutes}min`, `clock ${node}`)
  }
  if (chance(random, 0.5))
    add(`partition ${pick(random, ['ca server,client,stolen', 'server ca,client,stolen'])}`, 'heal')
  for (let left = random.below(3); left > 0; left--)
    faults.push({
      atMs: anyTime(),
      what: `${pick(random, ['restart', 'power-off'])} ${pick(random, ['ca', 'ca', 'server'])}`,
    })
  if (chance(random, 0.5))
    faults.push({
      atMs: anyTime(),
      what: formatFault(permanentDelay(random, pick(random, topology.links), 300)),
    })
  return faults
}

const refused = (call: Promise<unknown>): Promise<void> =>
  call.then(
    () => Promise.reject(new Error('the call succeeds')),
    () => {},
  )

function refusalsOf(site: Site, name: string, old: RpcClient): Survivor[] {
  return [
    { name: `the refusal of the old client of ${name}`, use: () => refused(old.call(SAME, 1)) },
    {
      // A call may also fail because the revoked node's certificate has expired.
      name: `the revocation of ${name} at the server`,
      use() {
        const { lists } = credentialsOf(site.world.node('server').runtime)!.state
        if (![...lists.values()].some(({ holders }) => holders.has(`putnext:node:${name}`)))
          throw new Error('its list lacks the node')
      },
    },
    {
      name: `the CA's report on the revocation of ${name}`,
      use() {
        const problem = site.authority.list().unconfirmed?.[0]?.name ?? site.authority.health()
        if (problem !== null) throw new Error(`it names ${problem}`)
      },
    },
  ]
}

/** @returns the problems, and the faults that led to them */
export async function runTrust(seed: number): Promise<{ problems: string[]; faults: string[] }> {
  const random = new Prng(seed)
  const lifetime = `${LIFETIME_MS / 1_000}s`
  const { world, lab } = await startLab({
    seed,
    trust: { lifetime },
    links: ['ca -- server', 'ca -- client', 'ca -- stolen', 'server -- client', 'server -- stolen'],
    nodes: {
      ...Object.fromEntries(NODES.map(name => [name, {}])),
      ca: { services: { authority: { lifetime, refresh: `${REFRESH_MS / 1_000}s` } } },
    },
  })
  const site = new Site(world, lab)
  const problems: string[] = []
  await site.serve()
  const [client, stolen] = await world.until(Promise.all([site.connect('client'), site.connect('stolen')]))
  await world.until(Promise.all([client.call(SAME, 1), stolen.call(SAME, 1)]))

  const isTolerated = seed % 2 === 0
  const faults = [
    ...(isTolerated ? toleratedFaults(random) : severeFaults(random, lab)),
    { atMs: timeIn(random, FIRST_FAULT_MS, SETTLED_MS), what: 'revoke stolen' },
    ...NODES.map(name => ({ atMs: SETTLED_MS, what: `clock ${name}` })),
  ].sort((a, b) => a.atMs - b.atMs)
  let presented = site.presented()
  for (const { atMs, what } of faults) {
    while (world.nowMs < atMs) {
      await world.run(Math.min(10_000, Math.ceil(atMs - world.nowMs)))
      if (!isTolerated || presented === site.presented()) continue
      presented = site.presented()
      await world
        .until(Promise.all([site.callAnew('client'), client.call(SAME, 1)]))
        .catch((error: Error) => problems.push(`a call fails after a renewal: ${error.message}`))
    }
    await site.play(what)
  }

  const survivors: Survivor[] = [
    { name: 'the old client', use: () => client.call(SAME, 1) },
    ...NODES.slice(0, -1).map(name => ({
      name: `the certificate of ${name}`,
      use() {
        const problem = world.node(name).certificateProblem()
        if (problem !== null) throw new Error(problem.message)
      },
    })),
    ...refusalsOf(site, 'stolen', stolen),
  ]
  problems.push(...(await judgeRecovery(world, survivors, { withinMs: RECOVERY_MS, pauseMs: 30_000 })))
  await world
    .until(site.callAnew('client'))
    .catch((error: Error) => problems.push(`a new call fails: ${error.message}`))

  await site.play('revoke client')
  await world.run(REVOCATION_MS)
  problems.push(
    ...(await judgeRecovery(world, refusalsOf(site, 'client', client), {
      withinMs: MINUTE_MS,
      pauseMs: 1_000,
    })),
  )
  for (const one of [client, stolen]) one.close()
  await world.end()
  return { problems, faults: faults.map(({ atMs, what }) => `${atMs / 1_000} s: ${what}`) }
}

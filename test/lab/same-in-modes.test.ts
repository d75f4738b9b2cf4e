/** Random labs with filters, modules and faults: the same nodes reach each other in every mode. */
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { type LabFileInput, type StartedLab, startLab } from '../../src/entry/lab.ts'
import { startLab as simulate } from '../../src/entry/sim.ts'
import { cidrAddress } from '../../src/lab/topology/addressing.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { missing, missingProgram, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { seedsOf } from '../support/run-size.ts'
import { HANG_S, REACH_MS } from '../support/until.ts'
import { NO_STATE, temporaryState } from './host-state.ts'

const MTU = fileURLToPath(new URL('../../docs/examples/modules/mtu.mjs', import.meta.url))
const NAMES = ['n1', 'n2', 'n3', 'n4', 'n5', 'n6']
/** How long a ping waits that must get no answer. The others have been answered before. */
const SILENCE_MS = 300

interface RandomLab {
  readonly file: LabFileInput
  readonly faults: readonly string[]
  /** The nodes that still run after the faults. */
  readonly askers: readonly string[]
}

function randomLab(seed: number): RandomLab {
  const random = new Prng(seed)
  const oneOf = <T>(all: readonly T[]): T => all[random.below(all.length)]!
  const filter = (): string => {
    const hook = oneOf(['input', 'forward', 'output'])
    const number = 1 + random.below(NAMES.length)
    const match = oneOf([`ip saddr 10.77.${number}.2`, `ip6 daddr fd77:${number}::2`, 'iifname "eth1"'])
    const rule = `${hook === 'output' ? match.replace('iif', 'oif') : match} drop`
    return `table inet f { chain c { type filter hook ${hook} priority 0; ${rule}; }; }`
  }
  // The module passes a ping over IPv4, of 84 bytes, and drops one over IPv6.
  const node = (): object =>
    oneOf([{}, {}, { filter: filter() }, { filter: filter() }, { modules: [{ [MTU]: { limit: 90 } }] }])
  const pairs = ['n2', 'n3', 'n4'].map((name, i) => [oneOf(NAMES.slice(0, i + 1)), name] as const)
  const segment = { segment: 'lan', members: [oneOf(NAMES.slice(0, 4)), 'n5', 'n6'] }
  const [victim, [one, other]] = [oneOf(NAMES), oneOf(pairs)]
  const ofLink = oneOf([
    `cut ${one}--${other}`,
    `impair ${one}--${other} loss=100%`,
    `partition ${other}`,
    null,
  ])
  return {
    file: {
      nodes: Object.fromEntries(NAMES.map(name => [name, node()])),
      links: [...pairs.map(pair => pair.join(' -- ')), segment],
      expect: ['late'],
    },
    faults: [
      ...(ofLink === null ? [] : [ofLink]),
      `${oneOf(['kill', 'pause', 'power-off', 'stop'])} ${victim}`,
    ],
    askers: NAMES.filter(name => name !== victim),
  }
}

/** For each node that runs, whether each address of the others answers. */
type Reach = Record<string, Record<string, boolean>>

async function reachInSimulation({ file, faults, askers }: RandomLab): Promise<Reach> {
  const { world, lab } = await simulate(file)
  for (const fault of faults) await lab.happen(fault)
  const reach: Reach = {}
  for (const from of askers) {
    reach[from] = {}
    const others = lab.topology.nodes.filter(({ name }) => name !== from)
    for (const address of others.flatMap(({ addresses }) => addresses.map(cidrAddress))) {
      const ping = lab.node(from).network.ping({ address, sequence: 1, bytes: 56, timeoutMs: 1_000 })
      reach[from][address] = await world.until(ping.then(({ kind }) => kind === 'reply').catch(() => false))
    }
  }
  await world.end()
  return reach
}

/** @returns the addresses that answer, if they are `expected` to, within the longest wait */
type Ask = (lab: StartedLab, from: string, addresses: string[], expected: boolean) => Promise<string[]>

const askStack: Ask = async (lab, from, addresses, expected) => {
  const times = await (await lab.control(from)).reach(addresses, expected ? REACH_MS : SILENCE_MS)
  return addresses.filter((_, i) => times[i] !== null)
}

const askLinux: Ask = async (lab, from, addresses, expected) => {
  const seconds = expected ? HANG_S : SILENCE_MS / 1_000
  const script = `for to; do (ping -n -c 1 -W ${seconds} $to >/dev/null 2>&1 && echo $to) & done; wait`
  const { stdout } = await lab.exec(from, ['sh', '-c', script, 'sh', ...addresses])
  return addresses.filter(address => stdout.split('\n').includes(address))
}

async function expectReach(lab: StartedLab, reach: Reach, ask: Ask): Promise<void> {
  for (const expected of [true, false])
    await Promise.all(
      Object.entries(reach).map(async ([from, answers]) => {
        const addresses = Object.keys(answers).filter(address => answers[address] === expected)
        if (addresses.length > 0)
          expect(await ask(lab, from, addresses, expected), from).toEqual(expected ? addresses : [])
      }),
    )
}

let state = NO_STATE
beforeAll(() => {
  state = temporaryState()
  vi.stubEnv('PUTNEXT_STATE_DIR', state.path)
})
afterAll(() => {
  vi.unstubAllEnvs()
  state.remove()
})

it('the random labs have pairs that reach each other, and pairs that do not', async () => {
  const answers: boolean[] = []
  for (const seed of [1, 2, 3, 4])
    answers.push(...Object.values(await reachInSimulation(randomLab(seed))).flatMap(Object.values))
  const share = answers.filter(Boolean).length / answers.length
  expect(share).toBeGreaterThan(0.1)
  expect(share).toBeLessThan(0.9)
})

const REASONS = { inproc: '', netns: missing('shim', 'namespaces', 'tun') || missingProgram('ping') }
for (const [mode, reason] of Object.entries(REASONS) as ['inproc' | 'netns', string][])
  describe.skipIf(reason !== '')(titleWithSkipReason(`mode ${mode} against the simulation`, reason), () => {
    it.each(seedsOf(24))('seed %i', async seed => {
      const random = randomLab(seed)
      const reach = await reachInSimulation(random)
      const sharing = mode === 'netns' && seed % 2 === 0 && { shareProcesses: true, shareModules: true }
      await using lab = await startLab({ ...random.file, ...sharing }, { mode })
      for (const fault of random.faults) await lab.fault(fault)
      await expectReach(lab, reach, askStack)
      if (mode === 'netns') await expectReach(lab, reach, askLinux)
    })
  })

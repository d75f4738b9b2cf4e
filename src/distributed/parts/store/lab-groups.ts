/** Replicated stores in a simulated lab: they are founded and used, and each leader announces itself. */

import { cidrAddress } from '../../../lab/file/addressing.ts'
import { nodeOf } from '../../../lab/file/topology.ts'
import type { InprocLab } from '../../../lab/inproc/inproc-lab.ts'
import { World } from '../../../lab/sim/world.ts'
import { foundGroup, Group } from '../../store/client/group.ts'
import { STORE_PORT } from '../../store/protocol/port.ts'
import { Counter } from './lab-counters.ts'

export interface CountReport {
  /** Nodes whose programs counted. */
  readonly by: readonly string[]
  /** Nodes that share the store, or have one store each. */
  readonly stores: readonly string[]
  /** How many numbers were issued. */
  readonly counted: number
  /** Numbers that were given out more than once. */
  readonly twice: readonly number[]
}

interface Begun {
  readonly from: string
  readonly stores: readonly string[]
  readonly counter: Counter
  readonly run: Promise<void>
}

const REPORTED: Readonly<Record<string, string>> = {
  'store.leads': 'leads',
  'store.follows': 'leads no more',
}

/** Creates a world that reports each change of a store's leader, and each fault of TLS. */
export function loggingWorld(seed: number, say: (text: string) => void): World {
  const world: World = new World({
    seed,
    onEvent: (node, { name, text }) => {
      const what = name.startsWith('tls.') ? 'logs' : (REPORTED[name] ?? null)
      // A node that is stopping emits this event too: do not report that.
      const isRunning = world.nodes.some(one => one.name === node)
      if (what !== null && isRunning) say(`${(world.nowMs / 1_000).toFixed(3)} s: ${node} ${what}: ${text}`)
    },
  })
  return world
}

export class LabGroups {
  private readonly world: World
  private readonly lab: InprocLab
  private readonly say: (text: string) => void
  private readonly begun: Begun[] = []

  constructor(world: World, lab: InprocLab, say: (text: string) => void) {
    this.world = world
    this.lab = lab
    this.say = say
  }

  /** @param device - the node whose witness serves as the store's quorum device */
  found(names: readonly string[], device?: string): void {
    const places = names.map(name => ({ address: this.addressOf(name), port: STORE_PORT }))
    const [first, ...others] = places as [(typeof places)[0], ...typeof places]
    const node = this.lab.node(names[0]!)
    const founded = async (): Promise<void> => {
      await foundGroup(node, [first, ...others])
      if (device === undefined) return
      const group = await Group.at(node, first)
      await group.setWitness(this.addressOf(device)).finally(() => group.close())
    }
    founded().then(
      () => this.say(`${names.join(', ')} have one store`),
      error => this.say(`found ${names.join(' ')}: ${(error as Error).message}`),
    )
  }

  /** Starts a program that counts in a store. */
  count(from: string, stores: readonly string[], everyMs: number, isShared: boolean): void {
    const { world, lab, say } = this
    const addresses = stores.map(name => this.addressOf(name))
    const counter = new Counter({ world, lab, from, addresses, isShared, everyMs, say })
    this.begun.push({ from, stores, counter, run: counter.run() })
  }

  private addressOf(name: string): string {
    return cidrAddress(nodeOf(this.lab.topology, name).addresses[0]!)
  }

  async end(): Promise<void> {
    await Promise.all(this.begun.map(({ counter }) => counter.end()))
    await Promise.all(this.begun.map(({ run }) => run))
  }

  /** One report for each group of programs that count in the same stores. */
  reports(): CountReport[] {
    const keyOf = ({ stores }: Begun): string => [...stores].sort().join(' ')
    return [...new Set(this.begun.map(keyOf))].map(key => {
      const those = this.begun.filter(one => keyOf(one) === key)
      const numbers = those.flatMap(({ counter }) => counter.numbers)
      const seen = new Set<number>()
      const twice = new Set(numbers.filter(number => seen.size === seen.add(number).size))
      return {
        by: those.map(({ from }) => from),
        stores: key.split(' '),
        counted: numbers.length,
        twice: [...twice].sort((a, b) => a - b),
      }
    })
  }
}

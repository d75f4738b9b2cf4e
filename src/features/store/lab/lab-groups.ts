/** Replicated stores in a simulated lab: they are founded and used. */

import { foundGroup, Group } from '../../../distributed/store/client/group.ts'
import { STORE_PORT } from '../../../distributed/store/protocol/port.ts'
import { readTimeMs } from '../../../lab/file/events/events.ts'
import { Player, type Plays, type ResultLine } from '../../../lab/player/player.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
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

interface StartedCounter {
  readonly from: string
  readonly stores: readonly string[]
  readonly counter: Counter
  readonly run: Promise<void>
}

export interface CountReports {
  /** Reports of programs that count in a store. */
  readonly counts: readonly CountReport[]
}

export class LabGroups extends Player {
  override readonly order = 50
  override readonly endOrder = 3
  readonly plays: Plays = {
    found: ({ targets, options }) => this.bootstrap(targets, options['device']),
    count: ({ targets, options: { every = '1s', majority } }) =>
      this.count(targets[0]!, targets.slice(1), readTimeMs(every)!, majority !== 'no'),
  }
  private isOver = false
  private readonly counters: StartedCounter[] = []

  /** @param device - the node whose witness serves as the store's quorum device */
  private bootstrap(names: readonly string[], device?: string): void {
    const endpoints = names.map(name => ({ address: this.addressOf(name), port: STORE_PORT }))
    const [first, ...others] = endpoints as [(typeof endpoints)[0], ...typeof endpoints]
    const node = this.lab.node(names[0]!)
    const founded = async (): Promise<void> => {
      await foundGroup(node, [first, ...others])
      if (device === undefined) return
      const group = await Group.connect(node, first)
      await group.setWitness(this.addressOf(device)).finally(() => group.close())
    }
    const founding = founded()
    this.waitFor(node, founding)
    founding.then(
      () => this.log(`${names.join(', ')} have one store`),
      error => this.log(`found ${names.join(' ')}: ${(error as Error).message}`),
    )
  }

  /** Starts a program that counts in a store. */
  private count(from: string, stores: readonly string[], everyMs: number, isShared: boolean): void {
    const { world, lab, log } = this
    const addresses = stores.map(name => this.addressOf(name))
    const counter = new Counter({ world, lab, from, addresses, isShared, everyMs, log })
    this.counters.push({ from, stores, counter, run: counter.run() })
  }

  /** A number that came twice is shown at once. */
  override findings(): (readonly [unknown, ResultLine])[] {
    const wrong = this.isOver ? [] : this.reports().filter(({ twice }) => twice.length > 0)
    return wrong.map(report => [report.stores.join(), countLine(report)])
  }

  override async end(): Promise<void> {
    await Promise.all(this.counters.map(({ counter }) => counter.end()))
    await Promise.all(this.counters.map(({ run }) => run))
    this.isOver = true
  }

  override summary(): ResultLine[] {
    return this.reports().map(countLine)
  }

  override lines(): ResultLine[] {
    return this.summary()
  }

  override report(): CountReports {
    return { counts: this.reports() }
  }

  /** One report for each group of programs that count in the same stores. */
  private reports(): CountReport[] {
    const keyOf = ({ stores }: StartedCounter): string => [...stores].sort().join(' ')
    return [...new Set(this.counters.map(keyOf))].map(key => {
      const those = this.counters.filter(one => keyOf(one) === key)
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

function countLine({ by, stores, counted: numbers, twice }: CountReport): ResultLine {
  const isProblem = twice.length > 0
  const wrong = isProblem ? `${twice.length} of them twice: ${twice.join(', ')}` : 'none of them twice'
  return {
    text: `${by.join(', ')} counted in ${stores.join(', ')}: ${counted(numbers, 'number')}, ${wrong}`,
    isProblem,
  }
}

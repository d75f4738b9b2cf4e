/** A lab that is too large for its share of the kernel's neighbour table. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { pingAllPairs } from '../../src/lab/inspect/all-pairs.ts'
import { setLink } from '../../src/lab/netns/link-faults.ts'
import { killNode, restartNode } from '../../src/lab/netns/node-faults.ts'
import { pruneLabs } from '../../src/lab/netns/prune.ts'
import { reconfigure } from '../../src/lab/netns/reconfigure.ts'
import { RunningLab } from '../../src/lab/netns/running-lab.ts'
import { bringUp } from '../../src/lab/netns/up.ts'
import type { LabNode, Topology } from '../../src/lab/topology/topology.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { until } from '../support/until.ts'
import { NO_STATE, run, temporaryState } from './host-state.ts'

const reason = missing('shim', 'namespaces', 'ip')
const [BY_COMMAND, BY_KEY] = ['02:00:00:00:00:0a', '02:00:00:00:00:0b']

describe.skipIf(reason !== '')(titleWithSkipReason('neighbours in a large lab', reason), () => {
  let state = NO_STATE
  const lab = (): RunningLab => new RunningLab(FEATURES, 'pnb', shim!, state.path)
  const file = (last: number, more = ''): Topology =>
    parseLab(
      'f',
      `{version: 1, name: pnb, links: [{segment: lan, members: [h1..${last}], ${more}}],
        nodes: {h1: {kind: linux, exec: ["ip link set eth0 address ${BY_COMMAND}"]}, h2..${last}: {kind: linux}}}`,
    )
  const ip = (node: string, line: string): string => run('ip', ['-n', `pnb-${node}`, ...line.split(' ')]).text

  /** Lets all hosts talk. @returns the entries that count towards the kernel's limit */
  async function counted(): Promise<string[]> {
    expect((await pingAllPairs(lab())).filter(({ isReached }) => !isReached)).toEqual([])
    return lab()
      .topology.nodes.flatMap(({ name }) => ip(name, 'neighbour').trim().split('\n'))
      .filter(line => !/extern_learn|PERMANENT/.test(line))
  }

  beforeAll(async () => {
    state = temporaryState()
    await bringUp(FEATURES, file(6), { shim: shim!, state: state.path })
  })
  afterAll(async () => {
    await pruneLabs(FEATURES, { shim: shim!, state: state.path, all: true })
    state.remove()
  })

  it('are reserved once the lab grows, and those of a user stay', async () => {
    expect(await counted()).not.toEqual([])
    expect(ip('h2', 'neighbour')).not.toContain('extern_learn')
    ip('h2', `neighbour replace 10.78.1.1 dev eth0 lladdr ${BY_COMMAND} nud permanent`)
    await reconfigure(FEATURES, file(7), { shim: shim!, state: state.path })
    expect(await counted()).toEqual([])
    expect(ip('h2', 'neighbour show 10.78.1.1')).toContain('PERMANENT')
    expect(ip('h7', 'neighbour show 10.78.1.1')).toContain(BY_COMMAND)
  })

  it('stay reserved after a cut and after restarts', async () => {
    setLink(lab(), 'lan', 'down')
    setLink(lab(), 'lan', 'up')
    const isReady = ({ name }: LabNode): boolean => ip(name, '-6 address show scope link -tentative') !== ''
    await until(() => lab().topology.nodes.every(isReady), 'the link-local addresses')
    for (const name of ['h1', 'h2']) {
      await killNode(lab(), name)
      await restartNode(lab(), name)
    }
    expect(await counted()).toEqual([])
  })

  it('follow a changed "mac"', async () => {
    await reconfigure(FEATURES, file(7, `at: {h3: {mac: "${BY_KEY}"}}`), { shim: shim!, state: state.path })
    expect(ip('h3', 'link show eth0')).toContain(BY_KEY)
    await until(() => ip('h4', 'neighbour show 10.78.1.3').includes(BY_KEY), 'the announcement')
    expect(await counted()).toEqual([])
  })
})

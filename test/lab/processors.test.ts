/** Nodes of labs in namespaces that have several processors. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { pingAllPairs } from '../../src/lab/inspect/all-pairs.ts'
import { impairLink } from '../../src/lab/netns/live-impairments.ts'
import { pruneLabs } from '../../src/lab/netns/prune.ts'
import { RunningLab } from '../../src/lab/netns/running-lab.ts'
import { bringUp } from '../../src/lab/netns/up.ts'
import { ControlClient } from '../../src/node/control/client.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { NO_STATE, temporaryState } from './host-state.ts'

const reason = missing('shim', 'packet', 'namespaces', 'tun', 'ip')

describe.skipIf(reason !== '')(titleWithSkipReason('a lab with several processors in a node', reason), () => {
  let state = NO_STATE
  beforeEach(() => {
    state = temporaryState()
  })
  afterEach(async () => {
    await pruneLabs(FEATURES, { shim: shim!, state: state.path, all: true })
    state.remove()
  })

  it.each([false, true])('it is reached, and a fault cuts it off (ethernet: %s)', async ethernet => {
    const text = `{version: 1, name: pxp, ethernet: ${ethernet}, nodes: {a: {processors: 2}, b: {}}, links: [a -- b]}`
    await bringUp(FEATURES, parseLab('pxp.yaml', text), { shim: shim!, state: state.path })
    const lab = new RunningLab(FEATURES, 'pxp', shim!, state.path)
    const client = new ControlClient(lab.directory.socket('a'))
    expect((await client.status()).processors).toHaveLength(2)
    expect((await pingAllPairs(lab)).filter(({ isReached }) => !isReached)).toEqual([])
    await impairLink(lab, 'a--b', { loss: '100%' })
    const instances = (await client.plumbing()).streams.flatMap(stream => stream.instances)
    expect(instances.some(({ module }) => module === 'impair')).toBe(true)
    expect(instances.filter(({ onlyOn }) => onlyOn !== undefined)).toEqual([])
    expect((await pingAllPairs(lab)).filter(({ isReached }) => isReached)).toEqual([])
    expect((await client.events()).filter(({ level }) => level === 'error')).toEqual([])
  })
})

/** What a suite of tests needs from its labs: to share one, to debug a failure, and to survive a timeout. */
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { connect } from 'node:net'
import { setImmediate } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { attachToLab, type LabFileInput, type StartedLab, startLab } from '../../src/entry/lab.ts'
import { LabDirectory } from '../../src/lab/state/lab-directory.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { until } from '../support/until.ts'
import { NO_STATE, temporaryState } from './host-state.ts'

const reason = missing('shim', 'namespaces', 'tun')
const PAIR = { nodes: { app: {}, db: { services: ['echo'] } }, links: ['app -- db'] } satisfies LabFileInput

let state = NO_STATE
beforeAll(() => {
  state = temporaryState()
  vi.stubEnv('PUTNEXT_STATE_DIR', state.path)
})
afterAll(() => {
  vi.unstubAllEnvs()
  state.remove()
})

describe.skipIf(reason !== '').each(['netns', 'inproc'] as const)(
  titleWithSkipReason('a lab in mode %s', reason),
  mode => {
    it('is used by its name, stays up after that, and keeps its logs after its end', async () => {
      await using owner = await startLab(PAIR, { mode })
      const lab = await attachToLab(owner.name)
      const port = await lab.forward('app', 'db', 7)
      expect(`${await connect(port, '127.0.0.1').end('hi').toArray()}`).toBe('hi')
      await lab.fault('restart db')
      await lab.fault('cut app--db')
      await lab.close()
      await expect(once(connect(port, '127.0.0.1'), 'connect')).rejects.toMatchObject({
        code: 'ECONNREFUSED',
      })
      const { nodes, links } = await owner.status()
      expect([nodes.map(({ healthy }) => healthy), links[0]!.state]).toEqual([[true, true], 'down'])

      const late = await attachToLab(owner.name)
      const log = await owner.logs('db')
      expect(log).not.toBe('')
      await owner.close()
      expect(await owner.logs('db')).toContain(log)
      await expect(late.fault('heal')).rejects.toMatchObject({ code: 'ERR_HANGUP' })
      await late.close()
      await expect(attachToLab(owner.name)).rejects.toMatchObject({ code: 'ERR_NOT_FOUND' })
    })
  },
)

describe.skipIf(reason !== '')(titleWithSkipReason('a test that times out', reason), () => {
  it('loses its lab, and its running calls cause no unhandled rejection', async () => {
    const unhandled = vi.fn()
    process.on('unhandledRejection', unhandled)
    onTestFinished(() => void process.off('unhandledRejection', unhandled))
    const test = new AbortController()
    const lab = await startLab({ nodes: { a: { kind: 'linux' } } }, { until: test.signal })
    const idle = await lab.spawn('a', ['sleep', '1000'])
    void idle.waitForOutput('never')
    void lab.exec('a', ['sleep', '1000'])
    const awaited = lab.exec('a', ['sleep', '1000'])
    await lab.exec('a', ['true'])
    test.abort()
    await until(() => !new LabDirectory(lab.name).exists)
    await setImmediate()
    expect(unhandled).not.toHaveBeenCalled()
    await expect(awaited).rejects.toMatchObject({ code: 'ERR_STREAM_CLOSED' })
    await lab.close()
  })

  it('lets a test that has timed out inject no more faults into a shared lab', async () => {
    await using shared = await startLab(PAIR)
    const test = new AbortController()
    const lab = await attachToLab(shared.name, { until: test.signal })
    const idle = await lab.spawn('db', ['sleep', '1000'])
    test.abort()
    await expect(lab.fault('partition db')).rejects.toMatchObject({ code: 'ERR_STREAM_CLOSED' })
    await until(() => !existsSync(`/proc/${idle.pid}`))
    expect((await shared.status()).differences).toEqual([])
    await expect(shared.fault('cut app--db for=1s')).rejects.toThrow('only play() takes "for="')
  })
})

it('lets the compiler check the names of nodes, where it can know them', () => {
  void (async (computed: string, i: number) => {
    let lab = await startLab({ nodes: { app: {}, db: { kind: 'linux' } } })
    // @ts-expect-error: no such node
    await lab.exec('bd', ['true'])
    // @ts-expect-error: nor as a target
    await lab.forward('app', 'bd', 80)
    await lab.forward('app', '10.77.2.2', 80)
    await lab.logs('fabric')
    lab.address(computed)
    lab.address(`n${i}`)
    const plain: StartedLab = lab
    plain.address('any')
    lab = await startLab({ nodes: { other: {} } })
    for (const unknown of [
      await startLab('lab.yaml'),
      await startLab({ nodes: { 'n1..3': {} } }),
      await startLab({ nodes: { a: {}, [computed]: {} } }),
      await startLab(PAIR as LabFileInput),
    ] as const)
      unknown.address('n2')
  })
})

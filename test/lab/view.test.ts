/** The feed of a lab in namespaces. */
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, it, onTestFinished } from 'vitest'
import { missing, shim, titled } from '../../src/host/testing/requirements.ts'
import { continueNode, pauseNode, RunningLab, removeLab, setLink } from '../../src/lab/index.ts'
import { isPaused } from '../../src/lab/marks.ts'
import { ControlClient } from '../../src/node/control-client.ts'
import { hostNowUs } from '../../src/node/watch/host-clock.ts'
import { NamespaceFeed } from '../../src/view/namespace-feed.ts'
import { FollowedFeed, PCAPNG_START } from '../support/followed-feed.ts'
import { until } from '../support/until.ts'
import { run, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const reason = missing('shim', 'namespaces', 'tun') || (existsSync(CLI) ? '' : 'dist/ is not compiled')

const TEXT = `version: 1
name: pnview
nodes: { n1: , n2: , host: { kind: linux } }
links: [n1 -- n2, n1 -- host]
`
const HOST = '10.77.3.2'

describe.skipIf(reason !== '')(titled('view of a lab in namespaces', reason), () => {
  it('has the faults of everybody, the rates of kernels, and nodes that came back', async () => {
    const folder = temporaryState()
    const state = join(folder.path, 's')
    const putnext = (...words: string[]) =>
      run('env', [`PUTNEXT_STATE_DIR=${state}`, process.execPath, CLI, ...words])
    onTestFinished(() => {
      putnext('lab', 'prune', '--all')
      folder.remove()
    })
    writeFileSync(join(folder.path, 'lab.yaml'), TEXT)
    expect(putnext('lab', 'up', join(folder.path, 'lab.yaml'))).toMatchObject({ code: 0 })
    const lab = new RunningLab('pnview', shim!, state)
    const n1 = new ControlClient(lab.directory.socket('n1'))
    setLink(lab, 'n1--n2', 'down')
    pauseNode(lab, 'n2')
    await until(() => isPaused(lab.process('n2')!))

    const feed = new FollowedFeed(new NamespaceFeed(lab))
    await feed.one('plumbing', ({ node }) => node === 'n1')
    const before = await feed.one('counts', ({ node }) => node === 'host')
    await n1.reach(Array(20).fill(HOST), 10_000)
    await feed.one('packet', ({ node, isSent }) => node === 'n1' && !isSent)
    await feed.one(
      'counts',
      ({ node, link, packets }) => node === 'host' && link === 'eth0' && packets >= before.packets + 20,
    )
    await feed.push('n1', 'tun0', 'null')
    expect(await feed.captureStart('n1', 'tun0')).toBe(PCAPNG_START)

    continueNode(lab, 'n2')
    const askedUs = hostNowUs()
    setLink(lab, 'n1--n2', 'up')
    const doneUs = hostNowUs()
    const joined = await feed.one('fault', ({ action }) => action === 'join')
    expect(joined.us >= askedUs && joined.us <= doneUs).toBe(true)
    await expect(feed.controls.happen('kill host')).rejects.toThrow('there is no process to act on')
    await feed.controls.happen('impair n1--n2 delay=2ms')
    process.kill(lab.process('n1')!.pid, 'SIGKILL')
    await feed.one('fault', ({ action }) => action === 'kill')
    await feed.controls.happen('start n1')
    const { us } = await feed.one('fault', ({ action }) => action === 'start')
    await feed.one('plumbing', entry => entry.node === 'n1' && entry.us > us)
    expect(feed.faults).toEqual([
      ...['cut n1--n2', 'pause n2', 'continue n2', 'join n1--n2'],
      ...['impair n1--n2 delay=2ms', 'kill n1', 'start n1'],
    ])
    await removeLab(lab.directory, shim!, () => {})
    await feed.ended
    expect(feed.all('finding').map(({ text }) => text)).toEqual(['the lab has gone down'])
  })
})

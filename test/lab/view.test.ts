/** The feed of a lab in namespaces. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, it, onTestFinished } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { outlineOf } from '../../src/lab/inspect/outline.ts'
import { readFault } from '../../src/lab/kinds/read-fault.ts'
import { applyEvent } from '../../src/lab/netns/apply-event.ts'
import { setLink } from '../../src/lab/netns/link-faults.ts'
import { continueNode, pauseNode } from '../../src/lab/netns/node-faults.ts'
import { removeLab } from '../../src/lab/netns/remove.ts'
import { RunningLab } from '../../src/lab/netns/running-lab.ts'
import { isPaused } from '../../src/lab/state/marks.ts'
import { ControlClient } from '../../src/node/control/client.ts'
import { hostNowUs } from '../../src/node/watch/host-clock.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { Timeline } from '../../src/tools/timeline/timeline.ts'
import { NamespaceFeed } from '../../src/tools/view/namespace-feed.ts'
import { eventually } from '../support/eventually.ts'
import { FollowedFeed, PCAPNG_START } from '../support/followed-feed.ts'
import { PORT_FAULTS, PORT_STATES, portStates } from '../support/traffic-faults.ts'
import { REACH_MS, until } from '../support/until.ts'
import { run, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const reason = missing('shim', 'namespaces', 'tun') || (existsSync(CLI) ? '' : 'dist is not built')

const TEXT = `version: 1
name: pnview
nodes: { n1: , n2: , host: { kind: linux } }
links: [n1 -- n2, n1 -- host]
`
const HOST = '10.77.3.2'

describe.skipIf(reason !== '')(titleWithSkipReason('view of a lab in namespaces', reason), () => {
  it('has the faults of everybody, the packets of kernels, the first steps of nodes, and a new map', async () => {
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
    const lab = new RunningLab(FEATURES, 'pnview', shim!, state)
    const n1 = new ControlClient(lab.directory.socket('n1'))
    setLink(lab, 'n1--n2', 'down')
    pauseNode(lab, 'n2')
    await until(() => isPaused(lab.process('n2')!))

    const feed = new FollowedFeed(new NamespaceFeed(lab))
    await feed.one('plumbing', ({ node }) => node === 'n1')
    const before = await feed.one('counts', ({ node }) => node === 'host')
    await feed.one('mark', ({ node }) => node === 'host')
    await n1.reach(Array(20).fill(HOST), REACH_MS)
    await feed.one('packet', ({ node, isSent }) => node === 'n1' && !isSent)
    await feed.one(
      'counts',
      ({ node, link, packets }) => node === 'host' && link === 'eth0' && packets >= before.packets + 20,
    )
    await feed.push('n1', 'eth0', 'null')
    expect(await feed.captureStart('n1', 'eth0')).toBe(PCAPNG_START)

    // The host's answer is lost, and it needs no ARP for that.
    await feed.controls.happen('cut n1--host from=host')
    expect(putnext('lab', 'status').text).toMatch(/n1--host +down/)
    expect(run('ip', ['-n', 'pnview-host', 'neigh']).text).toContain('PERMANENT')
    const cutUs = hostNowUs()
    expect(await n1.reach([HOST], 100)).toEqual([null])
    await feed.one('packet', ({ node, isSent, us }) => node === 'host' && !isSent && us > cutUs)
    await feed.controls.happen('join n1--host')
    // A command that is killed leaves the kernel with another state than the journal has.
    const setBlackhole = (isOn: boolean) => lab.links('host', control => control.setBlackhole('eth0', isOn))
    setLink(lab, 'n1--host', 'down', 'host')
    setBlackhole(false)
    setLink(lab, 'n1--host', 'up')
    setBlackhole(true)
    setLink(lab, 'n1--host', 'up')
    // A lab without `ethernet` keeps its neighbours pinned.
    expect(run('ip', ['-n', 'pnview-host', 'neigh']).text).toContain('PERMANENT')
    expect(await n1.reach([HOST], REACH_MS)).not.toEqual([null])
    const timeline = new Timeline(outlineOf(lab.topology))
    timeline.add(feed.entries)
    const ways = timeline
      .rows({ connection: 'icmp host n1' })
      .events.map(one => `${one.from?.lane} ${one.lane}`)
    expect(ways).toEqual(expect.arrayContaining(['n1 host', 'host n1']))

    continueNode(lab, 'n2')
    const askedUs = hostNowUs()
    setLink(lab, 'n1--n2', 'up')
    const doneUs = hostNowUs()
    const joined = await feed.one(
      'fault',
      ({ action, targets }) => action === 'join' && targets[0] === 'n1--n2',
    )
    expect(joined.us >= askedUs && joined.us <= doneUs).toBe(true)
    await expect(feed.controls.happen('start host')).rejects.toThrow('runs already')
    await feed.controls.happen('impair n1--n2 delay=2ms')
    process.kill(lab.process('n1')!.pid, 'SIGKILL')
    await feed.one('fault', ({ action }) => action === 'kill')
    await feed.controls.happen('start n1')
    const { us } = await feed.one('fault', ({ action }) => action === 'start')
    await feed.one('plumbing', entry => entry.node === 'n1' && entry.us > us)
    expect(feed.all('mark').filter(({ text }) => text.startsWith('node.started'))).toMatchObject([
      { node: 'n1' },
    ])
    expect(feed.faults).toEqual([
      ...['cut n1--n2', 'pause n2', 'cut n1--host from=host', 'join n1--host'],
      ...['cut n1--host from=host', 'join n1--host', 'join n1--host', 'continue n2', 'join n1--n2'],
      ...['impair n1--n2 delay=2ms', 'kill n1', 'start n1'],
    ])

    const changed = TEXT.replace('n2: ,', 'n2: , h2: { kind: linux },').replace('host]', 'host, host -- h2]')
    writeFileSync(join(folder.path, 'lab.yaml'), changed)
    expect(putnext('lab', 'up', '--reconfigure', join(folder.path, 'lab.yaml'))).toMatchObject({ code: 0 })
    await feed.one('mark', ({ node }) => node === 'h2')
    expect(feed.outlines.map(({ links }) => links.at(-1)!.name)).toEqual(['host--h2'])
    await feed.controls.happen('cut host--h2')

    // The host gets a new namespace, and the map stays.
    const remadeUs = hostNowUs()
    writeFileSync(join(folder.path, 'lab.yaml'), changed.replace('host: {', 'host: { exec: ["true"],'))
    expect(putnext('lab', 'up', '--reconfigure', join(folder.path, 'lab.yaml'))).toMatchObject({ code: 0 })
    const { us: tappedUs } = await feed.one('mark', ({ node, us }) => node === 'host' && us > remadeUs)
    await n1.reach([HOST], REACH_MS)
    await feed.one('packet', ({ node, us }) => node === 'host' && us > tappedUs)

    process.kill(lab.process('n2')!.pid, 'SIGTERM')
    await feed.one('fault', ({ action }) => action === 'stop')

    await removeLab(FEATURES, lab.directory, shim!, () => {})
    await feed.ended
    expect(feed.all('finding').map(({ text }) => text)).toEqual([
      'the lab has changed, so its timeline begins again',
      'the lab has gone down',
    ])
  })

  it('shows a dead server, faults of ports, warnings and why a ping fails, blames the right fault, and makes no change that it has refused', async () => {
    const folder = temporaryState()
    const state = join(folder.path, 's')
    const putnext = (...words: string[]) =>
      run('env', [`PUTNEXT_STATE_DIR=${state}`, process.execPath, CLI, ...words])
    onTestFinished(() => {
      putnext('lab', 'prune', '--all')
      folder.remove()
    })
    const text = `version: 1\nname: pnwhy\nlinks: [a -- r, r -- b]
nodes: { a: , r: , b: , lone: { exec: ["sh -c 'echo $$ > ${folder.path}/pid; exec sleep 1000' &"] } }`
    writeFileSync(join(folder.path, 'lab.yaml'), text)
    expect(putnext('lab', 'up', join(folder.path, 'lab.yaml'))).toMatchObject({ code: 0 })
    const lab = new RunningLab(FEATURES, 'pnwhy', shim!, state)
    const feed = new FollowedFeed(new NamespaceFeed(lab))
    for (const name of ['a', 'r', 'b']) await feed.one('plumbing', ({ node }) => node === name)

    process.kill(Number(readFileSync(join(folder.path, 'pid'), 'utf8')), 'SIGKILL')
    await feed.one('mark', ({ node, role }) => node === 'lone' && role?.[1] === 'unhealthy')
    await expect(feed.controls.happen('impair a--r burst=15000')).rejects.toThrow(
      'burst does nothing without rate',
    )

    for (const what of PORT_FAULTS) await applyEvent(lab, readFault(FEATURES, what, lab.topology).event)
    const late = new FollowedFeed(new NamespaceFeed(lab))
    const outline = outlineOf(lab.topology)
    for (const { entries } of [feed, late])
      await eventually(() => portStates(entries, outline)).toEqual(PORT_STATES)
    await late.stop()

    await feed.controls.happen('ping a lone')
    await feed.one('finding', ({ text }) => text === 'ping a -> lone gets no answer: no route to the network')
    await feed.controls.happen('stop-ping a lone')
    await feed.controls.happen('ping a b')
    await feed.one('finding', ({ text }) => text === 'ping a -> b is answered')

    await feed.controls.happen('pause r')
    const { us: pausedUs } = await feed.one('fault', ({ action }) => action === 'pause')
    const at = { node: 'r', stream: 'eth0', module: 'head' }
    await expect(feed.controls.plumb({ op: 'insert', at, module: 'null' })).rejects.toThrow('does not answer')
    await feed.one('packet', ({ node, us }) => node === 'a' && us > pausedUs + 3e6)
    const timeline = new Timeline(outline)
    timeline.add(feed.entries)
    const lost = timeline.rows({ connection: 'icmp a b' }).events.findLast(({ isLost }) => isLost)!
    expect(timeline.why(lost.id)!.summary).toContain('It did not reach b, after "pause r".')

    await feed.controls.happen('continue r')
    await feed.one('finding', ({ text, us }) => text === 'ping a -> b is answered' && us > pausedUs)
    expect(putnext('plumb', 'pnwhy/r').text).not.toContain('null')
  })
})

// @module-tag long
/** Modules in an endless loop, in processes of the compiled command (dist/cli/main.js). The cases mostly wait. */
import { existsSync, writeFileSync } from 'node:fs'
import { describe, it } from 'vitest'
import { commandSite, MAIN, PACKET_DOWN } from '../../../../test/support/cli/running-command.ts'
import { HANG_MS, until } from '../../../../test/support/until.ts'
import { ControlClient } from '../../../node/control/client.ts'
import { missing, titleWithSkipReason } from '../../../stack/host/testing/requirements.ts'

const why = existsSync(MAIN) ? '' : 'dist is not built'

/** It sleeps in each turn, so that it leaves the CPU to other tests. */
const loop = (condition: string): string =>
  `{ console.error('looping'); while (${condition}) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50) }`

/** The hooks are on line 4. */
const moduleWith = (hooks: string): string => `import { existsSync } from 'node:fs'
import { M_DATA, putnext } from 'putnext/streams'
export const spin = { name: 'spin', hiwat: 65536, lowat: 16384, open: () => ({}), close() {}, read: { put: putnext }, write: { put: putnext },
  ${hooks} }
`

const LOOPS = moduleWith(`write: { put(q, mp) { if (mp.type === M_DATA) ${loop('true')} putnext(q, mp) } }`)
const NODE = `version: 1
name: n1
ipc: true
links: [{name: w0, driver: wire, wire: lan, addresses: [10.9.0.1/24], modules: [./spin.mjs]}]
`
const LAB = `version: 1
name: two
nodes: {a: , b: }
modules: [./spin.mjs]
links: [{endpoints: [a, b], modules: [spin]}]
events: [at 1s: ping a b]
`

describe.skipIf(why !== '').concurrent(titleWithSkipReason('cli: a module in an endless loop', why), () => {
  it('node run names the line, the status says what to do, and SIGTERM leaves nothing', async context => {
    const { expect } = context
    const { folder, start, state } = commandSite(context, { 'spin.mjs': LOOPS, 'n1.yaml': NODE })
    const node = start('node', 'run', 'n1.yaml')
    await node.prints('ready: n1')
    new ControlClient(`${folder}/state/n1.sock`, HANG_MS).inject(PACKET_DOWN).catch(() => {})
    await node.prints(`error node.stalled: the process is stuck at ${folder}/spin.mjs:4,`)
    const status = start('node', 'status', 'n1')
    expect(await status.ended).toBe(1)
    expect(status.text).toMatch(/does not answer.*endless loop.*SIGTERM/s)
    expect(state()).toEqual(['n1.ipc', 'n1.sock'])
    expect(await node.end('SIGTERM')).toBe('SIGTERM')
    expect(state()).toEqual([])
  })

  it('a loop during the import is named too, and SIGTERM ends it', async context => {
    const spin = moduleWith(`loaded: (() => ${loop('true')})()`)
    const { folder, start } = commandSite(context, { 'spin.mjs': spin, 'n1.yaml': NODE })
    const node = start('node', 'run', 'n1.yaml')
    await node.prints(`error node.stalled: the process is stuck at ${folder}/spin.mjs:4,`)
    context.expect(await node.end('SIGTERM')).toBe('SIGTERM')
  })

  it('a shutdown that has begun goes on, however long a module takes', async context => {
    const { expect } = context
    const spin = moduleWith(`close() ${loop("!existsSync('go-on')")}`)
    const { folder, start } = commandSite(context, { 'spin.mjs': spin, 'n1.yaml': NODE })
    const node = start('node', 'run', 'n1.yaml')
    await node.prints('ready: n1')
    node.child.kill('SIGTERM')
    await node.prints('node.stalled')
    // This takes longer than the monitor would need to end the process.
    await start('node', 'status', 'n1').ended
    writeFileSync(`${folder}/go-on`, '')
    expect(await node.ended).toBe(0)
    expect(node.text).toContain('the arena is whole')
  })

  it('lab status reports a lab in one process, and Ctrl-C removes it', async context => {
    const { expect } = context
    const { start, state } = commandSite(context, { 'spin.mjs': LOOPS, 'lab.yaml': LAB })
    const lab = start('lab', 'up', 'lab.yaml', '--mode', 'inproc', '--play')
    await lab.prints('looping')
    const status = start('lab', 'status')
    expect(await status.ended).toBe(3)
    expect(status.text).toMatch(/two does not answer.*lab down two/)
    expect(await lab.end('SIGINT')).toBe('SIGINT')
    expect(state()).toEqual([])
  })

  it('a Ctrl-C that comes at once ends a simulation, and names the line', async context => {
    const { folder, start } = commandSite(context, { 'spin.mjs': LOOPS, 'lab.yaml': LAB })
    const lab = start('lab', 'up', 'lab.yaml', '--mode', 'sim')
    await lab.prints('looping')
    context.expect(await lab.end('SIGINT')).toBe('SIGINT')
    context.expect(lab.text).toContain(`stuck at ${folder}/spin.mjs:4,`)
  })

  const noGuest = missing('namespaces', 'tun')
  it.skipIf(noGuest !== '')(
    titleWithSkipReason('SIGTERM ends exec and its program', noGuest),
    async context => {
      const spin = moduleWith(
        `open() { setInterval(() => { if (existsSync('runs')) ${loop('true')} }, 20); return {} }`,
      )
      const { start, state } = commandSite(context, { 'spin.mjs': spin })
      const exec = start(
        'exec',
        '--name',
        'e1',
        '--module',
        './spin.mjs',
        '--',
        'sh',
        '-c',
        ': >runs; sleep 999',
      )
      await exec.prints('looping')
      // The program holds the pipes, so they close only when it has ended too.
      context.expect(await exec.end('SIGTERM')).toBe('SIGTERM')
      await until(() => state().length === 0, 'an empty state directory')
    },
  )
})

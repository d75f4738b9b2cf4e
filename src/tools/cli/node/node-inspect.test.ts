// @module-tag long
/** `node inspect` with a client of the inspector's protocol, and the compiled command (dist/cli/main.js). */
import { existsSync, writeFileSync } from 'node:fs'
import { get } from 'node:http'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { describe, expect, it, type TestContext } from 'vitest'
import { Debugger } from '../../../../test/support/cli/debugger.ts'
import { commandSite, MAIN, PACKET_DOWN } from '../../../../test/support/cli/running-command.ts'
import { HANG_MS } from '../../../../test/support/until.ts'
import { ControlClient } from '../../../node/control/client.ts'
import { titleWithSkipReason } from '../../../stack/host/testing/requirements.ts'

const why = existsSync(MAIN) ? '' : 'dist is not built'

/** The breakpoint's line, counted from 0. `step` has another value on each line around it. */
const LINE = 5

const moduleText = (
  version: string,
  type: string,
  atOpen = '',
): string => `import { M_DATA, putnext } from 'putnext/streams'
// This line must keep its place when the types are stripped.
function put(q${type}, mp${type}) { if (mp.type !== M_DATA) return putnext(q, mp)
  let step = 'too early'
  step = '${version}'
  step = 'too late'
  putnext(q, mp)
}
export const probe = { name: 'probe', hiwat: 65536, lowat: 16384, close() {}, read: { put: putnext }, write: { put },
  open() { ${atOpen}; return {} } }
`

async function startNode(context: TestContext, file: string, text: string, more = '') {
  const link = `{name: w0, driver: wire, wire: lan, addresses: [10.9.0.1/24], modules: ['./${file}']}`
  const site = commandSite(context, {
    [file]: text,
    'n1.yaml': `version: 1\nname: n1\n${more || `links: [${link}]`}\n`,
  })
  const node = site.start('node', 'run', 'n1.yaml')
  await node.prints('ready: n1')
  const client = new ControlClient(`${site.folder}/state/n1.sock`, HANG_MS)
  const path = `${site.folder}/${file}`
  const reload = (edited: string): Promise<unknown> => {
    writeFileSync(path, edited)
    return client.change({ op: 'reload', file: path })
  }
  return { ...site, node, client, url: pathToFileURL(path).href, reload }
}

const statusFor = (address: string, host: string): Promise<number | undefined> =>
  new Promise(resolve =>
    get(`http://${address}/json`, { headers: { host } }, one => resolve(one.resume().statusCode)),
  )

describe.skipIf(why !== '')(titleWithSkipReason('cli: node inspect', why), () => {
  it.for([
    ['my probe.mjs', '', 'url'],
    ['probe.mts', ': any', 'urlRegex'],
  ] as const)(
    'a breakpoint in %s binds by its file, also after a reload',
    async ([file, type, by], context) => {
      const { start, state, node, client, url, reload } = await startNode(
        context,
        file,
        moduleText('first', type),
      )
      const inspect = start('node', 'inspect', 'n1', '--port', '0', '--json')
      await inspect.prints('"url"')
      const { address } = JSON.parse(/^\{.*"url".*$/m.exec(inspect.text)![0])
      const [target] = (await (await fetch(`http://${address}/json/list`)).json()) as {
        webSocketDebuggerUrl: string
      }[]
      const user = new Debugger(target!.webSocketDebuggerUrl)
      expect(await user.opens()).toBe(true)
      await user.call('Debugger.enable')
      const place = by === 'url' ? { url } : { urlRegex: '^(.*[\\/\\\\])?probe\\.mts$' }
      await user.knowsScript(url)
      const { result } = await user.call('Debugger.setBreakpointByUrl', { ...place, lineNumber: LINE })
      expect(result.locations).toMatchObject([{ lineNumber: LINE }])
      const send = (): Promise<unknown> => client.inject(PACKET_DOWN)
      const sent = send()
      expect(await user.pausedWith('step')).toBe('first')
      await user.call('Debugger.resume')
      await sent
      await reload(moduleText('second', type))
      const last = send()
      expect(await user.pausedWith('step')).toBe('second')

      if (by === 'urlRegex') {
        await node.prints(
          `info node.stalled: a debugger has paused the process at ${fileURLToPath(url)}:${LINE + 1}\n`,
        )
        const lost = expect(last).rejects.toThrow()
        expect(await node.end('SIGINT')).toBe('SIGINT')
        await lost
        expect(await inspect.ended).toBe(0)
        return expect(state()).toEqual([])
      }
      const long = 'é\u2028'.repeat(40_000)
      expect((await user.call('Runtime.evaluate', { expression: `'${long}'` })).result.result.value).toBe(
        long,
      )
      expect((await user.call('No.such')).error?.code).toBe(-32_601)
      expect([await statusFor(address, 'localhost'), await statusFor(address, 'site.example')]).toEqual([
        200, 403,
      ])
      expect(await new Debugger(`ws://${address}/another-id`).opens()).toBe(false)
      // The command's end resumes the node.
      await inspect.end('SIGINT')
      await last
      await node.prints('inspector.closed')
      expect(state()).toEqual(['n1.sock'])
      expect(await node.end('SIGTERM')).toBe(0)
      expect(node.text).not.toMatch(/Warning|debugger to disconnect/)
    },
  )

  it("a replaced version's timer leaves the new one alone, and traces have the plain file", async context => {
    const failing = (signal: string): string =>
      moduleText(signal, ': any', `process.once('${signal}', () => { throw new Error('from ${signal}') })`)
    const { node, client, url, reload } = await startNode(context, 'probe.mts', failing('SIGUSR2'))
    await reload(failing('SIGALRM'))
    node.child.kill('SIGUSR2')
    await node.prints('probe did not catch an error: Error: from SIGUSR2')
    expect(await client.failedModules()).toEqual([])
    node.child.kill('SIGALRM')
    await node.prints('from SIGALRM')
    expect(await client.failedModules()).toMatchObject([{ module: 'probe', isStopped: true }])
    expect(node.text).toContain(`${fileURLToPath(url)}:10:`)
    expect(node.text).not.toMatch(/changed=|Warning/)
  })

  it('a node that runs only signed code refuses the command and SIGUSR1', async context => {
    const trusted = 'modules: {trusted: [RWQf6LRCGA9i53mlYecO4IzT51TGPpvWucNSCh1CBM0QTaLn73Y7GFO3]}'
    const { start, state, node } = await startNode(context, 'unused.mjs', '', trusted)
    const inspect = start('node', 'inspect', 'n1', '--port', '0')
    expect(await inspect.ended).toBe(77)
    expect(inspect.text).toContain('n1 runs only signed code (modules.trusted)')
    expect(state()).toEqual(['n1.sock'])
    node.child.kill('SIGUSR1')
    await node.prints('SIGUSR1 opens no inspector')
    expect(node.text).not.toContain('Debugger listening')
  })
})

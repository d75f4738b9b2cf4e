/** The example for several cores in docs/guides/sockets.md, on a real device. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { describe, expect, it, onTestFinished } from 'vitest'
import { createNamespace, deleteNamespace, insideNamespace } from '../../../src/stack/host/namespace.ts'
import { missing, shim, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { ROOT } from '../../project/tree.ts'

const reason = missing('shim', 'namespaces', 'tun')
const EXAMPLE = 'docs/examples/processors'
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8')

/** Each request has a connection of its own. All 40 reach one processor only once in 2^39 runs. */
const CLIENT = `
  const answers = new Set()
  for (let i = 0; i < 40; i++) {
    const [response] = await events.once(http.get('http://10.77.1.2', { agent: false }), 'response')
    answers.add(String(Buffer.concat(await response.toArray())))
  }
  console.log([...answers].sort().join())`

describe('the guide to several processors', () => {
  it('shows its example', () => {
    for (const name of ['app.mjs', 'web.yaml'])
      expect(read('docs/guides/sockets.md')).toContain(read(`${EXAMPLE}/${name}`).replace(/^.*\n/, ''))
  })

  it.skipIf(reason !== '')(
    titleWithSkipReason('Express answers from both processors, over one address', reason),
    async () => {
      const netns = `pxg-${process.pid}`
      const state = mkdtempSync(join(tmpdir(), 'pxg-'))
      createNamespace(shim!, netns)
      const env = { ...process.env, PUTNEXT_STATE_DIR: state }
      const start = (...args: string[]) =>
        insideNamespace(shim!, `/run/netns/${netns}`, () =>
          spawn(process.execPath, args, { cwd: ROOT, env, stdio: ['ignore', 'pipe', 'inherit', 'pipe'] }),
        )
      const node = start('dist/cli/main.js', 'node', 'run', `${EXAMPLE}/web.yaml`, '--quiet', '--ready-fd=3')
      const ended = once(node, 'exit')
      onTestFinished(async () => {
        node.kill()
        await ended
        deleteNamespace(shim!, netns)
        rmSync(state, { recursive: true })
      })
      await Promise.race([once(node.stdio[3]!, 'data'), ended])
      const imports = "import events from 'node:events'; import http from 'node:http'"
      const client = start('--input-type=module', '-e', imports + CLIENT)
      expect(await text(client.stdout!)).toBe('{"processor":"0"},{"processor":"1"}\n')
      node.kill()
      expect(await ended).toEqual([0, null])
    },
  )
})

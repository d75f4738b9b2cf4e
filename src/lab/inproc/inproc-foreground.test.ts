import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { freePort } from '../../../test/support/free-port.ts'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { ControlClient } from '../../node/control/client.ts'
import { LabDirectory } from '../state/lab-directory.ts'
import { resolveLabLink } from '../state/targets.ts'
import { runInForeground } from './inproc-foreground.ts'
import { queryLab } from './lab-client.ts'

const state = mkdtempSync(join(tmpdir(), 'putnext-'))
const directory = new LabDirectory('two', state)
const end = new AbortController()
let port = 0
let ended: Promise<boolean>

beforeAll(async () => {
  port = await freePort()
  const nodes = `nodes: { a: { services: [echo], ports: ["${port}:7"] }, b: }`
  const text = `version: 1\nname: two\nmode: inproc\n${nodes}\nlinks: [a -- b, b -- a, a -- b]`
  await new Promise<void>((resolve, reject) => {
    const say = (line: string): void => void (line.includes('is up') && resolve())
    ended = runInForeground(FEATURES, parseLab('two.yaml', text), {
      say,
      signal: end.signal,
      state,
    })
    ended.catch(reject)
  })
})

afterAll(async () => {
  end.abort()
  expect(await ended).toBe(true)
  rmSync(state, { recursive: true })
})

async function echo(): Promise<string> {
  const socket = connect(port, '127.0.0.1')
  socket.end('hello')
  const [data] = await once(socket, 'data').finally(() => socket.destroy())
  return `${data}`
}

it('the status lists that port, in each life', async () => {
  const listed = async () => (await new ControlClient(directory.sockets('a').control).status()).listening
  const published = { service: 'published', protocol: 'tcp', kernel: '127.0.0.1', port }
  expect(await listed()).toContainEqual(published)
  await queryLab(directory, 'kill a')
  await queryLab(directory, 'start a')
  expect(await listed()).toContainEqual(published)
})

it('a port of the host leads to a node in one process, except while that is killed', async () => {
  expect(await echo()).toBe('hello')
  await queryLab(directory, 'kill a')
  await expect(echo()).rejects.toThrow()
  await queryLab(directory, 'start a')
  expect(await echo()).toBe('hello')
})

it.each([
  ['a--b', 'a--b'],
  ['b--a', 'b--a'],
  ['b--a-2', 'a--b-2'],
])('of several links between two nodes, %s is %s', async (word, link) => {
  const { name } = resolveLabLink(word, state)
  expect((await queryLab(directory, `cut ${name} from=b`)).down).toEqual([link])
  await queryLab(directory, `join ${name}`)
})

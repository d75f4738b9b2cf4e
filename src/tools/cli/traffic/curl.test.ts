// @module-tag long
/** `putnext curl` sends what curl sends. Both ask the same server, which answers with what it got. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runLine } from '../../../../test/support/cli/run-line.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { ControlPort, checkNodeConfig, Node } from '../../../entry/node.ts'
import { missingProgram, titleWithSkipReason } from '../../../stack/host/testing/requirements.ts'
import { createServer } from '../../../stack/socket/net/net.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-curl-'))
const [FORM, BINARY, FIELDS] = ['form', 'binary', 'fields'].map(name => join(directory, name)) as [
  string,
  string,
  string,
]
const STDIN = 'in=1\n'
const web = http.createServer({ requireHostHeader: false }, async (request, response) => {
  const [, status, location] = /^\/(30\d)\?(.*)/.exec(request.url!) ?? []
  const body = (await buffer(request)).toString('latin1')
  if (status !== undefined) return void response.writeHead(Number(status), 'Elsewhere', { location }).end()
  const { connection: _, 'user-agent': __, ...headers } = request.headersDistinct
  response.end(JSON.stringify({ method: request.method, url: request.url, headers, body }))
})
let node: Node
let control: ControlPort
let port: number

beforeAll(async () => {
  writeFileSync(FORM, 'a=1\r\n&b=ü\n')
  writeFileSync(BINARY, Buffer.of(0, 10, 255))
  writeFileSync(FIELDS, 'A: 1\nB: 2\n')
  await once(web.listen(0, '127.0.0.1'), 'listening')
  port = (web.address() as AddressInfo).port
  node = await Node.start(checkNodeConfig({ version: 1, name: 'n1' }))
  control = await ControlPort.open(node, { path: join(directory, 'n1.sock'), onShutdown: () => {} })
  await once(createServer(node, socket => void web.emit('connection', socket)).listen(port), 'listening')
})
afterAll(async () => {
  web.closeAllConnections()
  web.close()
  await control.close()
  await node.close()
  rmSync(directory, { recursive: true })
})

const wordsOf = (given: readonly string[]): string[] =>
  ['--resolve', 'A.test:PORT:127.0.0.1', '--resolve', '*:PORT:127.0.0.1', ...given].map(word =>
    word.replaceAll('PORT', `${port}`),
  )

async function ours(...given: string[]): Promise<string> {
  const words = ['curl', join(directory, 'n1.sock'), ...wordsOf(given)]
  const { stdout, stderr } = await runLine({ commands: COMMANDS, groups: GROUPS }, words, { stdin: STDIN })
  return stdout || stderr
}

describe('cli/curl', () => {
  it
    .skipIf(missingProgram('curl') !== '')
    .each(
      [
        ['-d', 'a=1', '-d', `@${FORM}`, '-d', '@-', 'a.test:PORT/'],
        ['-d', '{}', '-H', 'Content-Type: application/json', '-X', 'PUT', 'a.test:PORT/'],
        ['-d', 'a', '-H', 'Content-Type:', '-H', 'Transfer-Encoding: chunked', 'a.test:PORT/'],
        ['-H', 'Host:', '-H', 'Empty;', '-H', 'Name: Müller', '-H', `@${FIELDS}`, 'a.test:PORT/'],
        ['http://m%C3%BC:p%40ss@a.test:PORT/'],
        ['-u', 'b:c', 'http://a:a@a.test:PORT/'],
        ['-u', 'b:c', '-H', 'Authorization: Bearer t', 'a.test:PORT/'],
        ['-L', '-d', 'a', 'http://a:b@a.test:PORT/302?/same'],
        [
          '-L',
          '-d',
          'a',
          '-u',
          'a:b',
          '-H',
          'Host: c',
          '-H',
          'Cookie: d',
          'a.test:PORT/307?http://b.test:PORT/',
        ],
      ].map(words => [words]),
    )(titleWithSkipReason('sends what curl sends, case %#', missingProgram('curl')), async given => {
    const theirs = promisify(execFile)('curl', ['-q', '-sS', '--noproxy', '*', ...wordsOf(given)])
    theirs.child.stdin!.on('error', () => {}).end(STDIN)
    expect(JSON.parse(await ours(...given))).toEqual(JSON.parse((await theirs).stdout))
  })

  it('sends a file unchanged if it is no text, or has a type', async () => {
    expect(JSON.parse(await ours('-d', `@${BINARY}`, 'a.test:PORT/')).body).toBe('\0\n\xff')
    expect(JSON.parse(await ours('-d', '@-', '-H', 'content-type: text/plain', 'a.test:PORT/')).body).toBe(
      STDIN,
    )
  })

  it('shows every head of a redirection, and never the password', async () => {
    expect((await ours('-i', '-L', 'a.test:PORT/302?/')).match(/^HTTP.*/gm)).toEqual([
      'HTTP/1.1 302 Elsewhere',
      'HTTP/1.1 200 OK',
    ])
    const output = await ours('--json', 'http://a:secret@a.test:PORT/')
    expect([JSON.parse(output).ok, output.includes('secret')]).toEqual([true, false])
  })
})

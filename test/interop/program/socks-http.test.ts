/** `putnext socks`: programs that know only HTTP proxies reach a server on a node, whatever proxies their caller has set. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import http from 'node:http'
import https from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { ControlPort, checkNodeConfig, Node } from '../../../src/entry/node.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { createServer } from '../../../src/stack/socket/net/net.ts'
import { CERTIFICATE, KEY } from '../../net/certificate.ts'

const COMMAND = fileURLToPath(new URL('../../../dist/cli/main.js', import.meta.url))
const reason = [missing('shim'), existsSync(COMMAND) ? '' : 'dist is not built'].filter(Boolean).join(', ')
const PACKAGE = JSON.stringify({
  name: 'a',
  'dist-tags': { latest: '1.2.3' },
  versions: { '1.2.3': { name: 'a', version: '1.2.3' } },
})

describe.skipIf(reason !== '')(titleWithSkipReason('putnext socks as an HTTP proxy', reason), () => {
  let directory: string
  let node: Node
  let control: ControlPort
  const answer: http.RequestListener = (_, response) =>
    response.setHeader('content-type', 'application/json').end(PACKAGE)

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-proxy-'))
    node = await Node.start(checkNodeConfig({ version: 1, name: 'n1' }))
    control = await ControlPort.open(node, { path: join(directory, 'n1.sock'), onShutdown: () => {} })
    for (const [port, server] of [
      [81, http.createServer(answer)],
      [444, https.createServer({ cert: CERTIFICATE, key: KEY }, answer)],
    ] as const)
      await once(
        createServer(
          node,
          socket =>
            void server.emit(
              'connection',
              socket.on('error', () => {}),
            ),
        ).listen(port),
        'listening',
      )
  })

  afterAll(async () => {
    await control.close()
    await node.close()
    rmSync(directory, { recursive: true, force: true })
  })

  const notRoot =
    missing('root') || (findProgram(['curl']) && findProgram(['setpriv']) ? '' : 'no curl or setpriv')
  it.skipIf(notRoot !== '')(
    titleWithSkipReason('refuses another user, until it is shared', notRoot),
    async () => {
      const curl = `setpriv --reuid 61002 --regid 61002 --clear-groups ${findProgram(['curl'])} -qsS 127.0.0.1:81`
      const script = `${curl} -x "$http_proxy"; ${curl} -x "$ALL_PROXY"; true`
      const ask = (...options: string[]) =>
        promisify(execFile)(process.execPath, [
          COMMAND,
          'socks',
          join(directory, 'n1.sock'),
          ...options,
          '--',
          'sh',
          '-c',
          script,
        ])
      const { stdout, stderr } = await ask()
      expect(stdout).toMatch(/^putnext socks: only the user .* --from anyone\n$/)
      expect(stderr).toContain('refused another user')
      expect((await ask('--from', 'anyone')).stdout).toBe(PACKAGE + PACKAGE)
    },
  )

  for (const [program, script] of [
    ['curl', 'curl -sS http://127.0.0.1:81/; curl -s http://127.0.0.1:9/; test $? = 97'],
    [
      'wget',
      'wget -q -O /dev/null http://127.0.0.1:81/ && wget -q --no-check-certificate -O - https://127.0.0.1:444/',
    ],
    [
      'npm',
      'npm view a version --registry http://127.0.0.1:81/ --cache cache --fetch-retries 0 --no-update-notifier',
    ],
    [
      'apt-get',
      '/usr/lib/apt/apt-helper -o Acquire::http::Proxy= -o Acquire::Retries=0 download-file http://127.0.0.1:81/a a && cat a',
    ],
  ] as const)
    it.skipIf(findProgram([program]) === null)(
      titleWithSkipReason(program, findProgram([program]) === null ? `no ${program}` : ''),
      async () => {
        // No server listens there.
        const other = 'http://127.0.0.1:1'
        const env = {
          ...process.env,
          ...{ http_proxy: other, https_proxy: other, npm_config_proxy: other },
          ...{ no_proxy: '127.0.0.1', NO_PROXY: '*', npm_config_noproxy: '127.0.0.1' },
        }
        const words = [COMMAND, 'socks', join(directory, 'n1.sock'), '--', 'sh', '-c', script]
        const { stdout } = await promisify(execFile)(process.execPath, words, { env, cwd: directory })
        expect(stdout).toContain('1.2.3')
      },
    )
})

/** Programs that we did not write run unchanged under `putnext exec`, and so do the commands of its guide. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { mismatch, stepsOf } from '../interop/guide/text.ts'
import { describeOutside, PUTNEXT, programsMissing, SERVER } from '../support/gateway/outside.ts'

const SHOP = 'http://shop.example'
const GO = `package main
import ("io"; "net"; "os")
func main() {
  c, err := net.Dial("tcp", "shop.example:80")
  if err != nil { panic(err) }
  io.WriteString(c, "GET / HTTP/1.0\\r\\n\\r\\n")
  io.Copy(os.Stdout, c)
}`

/** For each program: a script that prepares, the arguments of `exec`, and a part of the output. */
const PROGRAMS = {
  curl: ['', `-- curl -sS -4 ${SHOP} --next -6 http://[${SERVER.v6}]`, 'welcome\nwelcome'],
  git: [
    'git init -q r; cd r; git -c user.name=a -c user.email=a@example commit -q --allow-empty -m first; git update-server-info; cd ..',
    `--allow '*.example:80' -- git clone -q ${SHOP}/r/.git clone; git -C clone log`,
    'first',
  ],
  npm: [
    `mkdir package; echo '{"name":"a","version":"1.2.3"}' > package/package.json; tar czf a.tgz package
     echo '{"dependencies":{"a":"${SHOP}/a.tgz"}}' > package.json; printf 'registry=${SHOP}\\naudit=false' > .npmrc`,
    '--list -- npm install; cat node_modules/a/package.json',
    '1.2.3',
  ],
  python3: ['', `-- python3 -c "import urllib.request as u; print(u.urlopen('${SHOP}').read())"`, 'welcome'],
  go: [
    `cat > get.go <<'END'\n${GO}\nEND\nCGO_ENABLED=0 go build '-gcflags=net=-N -l' '-ldflags=-s -w' get.go`,
    '-- ./get',
    'welcome',
  ],
  chromium: [
    '',
    `--allow shop.example:80 --impair 'delay=1ms rate=10mbit' -- chromium --headless --disable-gpu --dump-dom ${SHOP}/online`,
    'online: true',
  ],
  dig: ['', '-- dig +short shop.example A shop.example AAAA +tcp', `${SERVER.v4}\n${SERVER.v6}`],
}

describeOutside('programs under putnext exec', ['curl'], outside => {
  const web = createServer(async ({ url }, response) => {
    const path = new URL(url!, SHOP).pathname
    if (path === '/online')
      return void response.end(
        '<!doctype html><script>document.write("online: " + navigator.onLine)</script>',
      )
    const body = path === '/' ? 'welcome\n' : await readFile(outside.folder + path).catch(() => null)
    response.writeHead(body === null ? 404 : 200).end(body)
  })
  const shell = (script: string) =>
    outside.runAsUser('sh', '-ec', `putnext() { '${PUTNEXT.join("' '")}' "$@"; }\n${script}`)

  beforeAll(async () => {
    outside.dns.names.set('shop.example', [SERVER.v4, SERVER.v6])
    await once(web.listen(80), 'listening')
  })
  afterAll(() => void web.close())

  it.concurrent('the commands of the guide', async () => {
    const guide = readFileSync(new URL('../../docs/guides/exec.md', import.meta.url), 'utf8')
    writeFileSync(`${outside.folder}/mock.mjs`, /```js\n(.*?)```/s.exec(guide)![1]!)
    const steps = stepsOf(guide)
    const commands = steps.map(({ command }) => command)
    const { code, stdout } = await shell(
      ['exec 2>&1; mkdir guide; cp mock.mjs guide; cd guide', ...commands].join('\n'),
    )
    const expected = steps.flatMap(step => step.expected)
    expect([code, mismatch(stdout.trimEnd().split('\n'), expected)], stdout).toEqual([0, ''])
  })

  for (const [name, [prepare, words, output]] of Object.entries(PROGRAMS))
    it.skipIf(programsMissing(name)).concurrent(
      titleWithSkipReason(name, programsMissing(name)),
      async () => {
        const result = await shell(`${prepare}\nputnext exec ${words}`)
        expect(result, result.stderr).toMatchObject({ code: 0, stdout: expect.stringContaining(output!) })
      },
    )

  it.skipIf(programsMissing('iperf3'))(titleWithSkipReason('iperf3', programsMissing('iperf3')), async () => {
    const server = spawn('iperf3', ['-s', '-1', '--forceflush'])
    onTestFinished(() => void server.kill())
    await once(server.stdout, 'data')
    const result = await shell('putnext exec -- iperf3 -c shop.example -R -n 4M -J')
    expect(JSON.parse(result.stdout).end.sum_received.bytes).toBeGreaterThanOrEqual(4 * 2 ** 20)
  })
})

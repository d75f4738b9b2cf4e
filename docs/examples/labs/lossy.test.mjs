// Puts a Node.js server behind a lossy link. Run it with: node --test lossy.test.mjs
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startLab, whyNoLab } from 'putnext/lab'

const SERVER = "require('node:http').createServer((_, response) => response.end('hello')).listen(80)"
const skip = !process.env.CI && ((await whyNoLab()) ?? false)

test('a server behind a lossy link', { skip }, async t => {
  const lab = await startLab({
    nodes: { client: { kind: 'linux' }, server: { kind: 'linux' } },
    links: ['client -- server'],
  })
  t.after(() => lab.close())
  const server = await lab.spawn('server', [process.execPath, '-e', SERVER])
  await server.waitForPort(80)

  await lab.fault('impair client--server loss=2%')
  const { stdout } = await lab.exec('client', ['curl', '-sS', '--noproxy', '*', 'http://server/'])
  assert.equal(stdout, 'hello')
})

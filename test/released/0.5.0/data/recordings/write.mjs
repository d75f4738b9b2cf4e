// The recording of a lab on two machines, whose real network loses frames. recordings.test.ts opens it.
// The machines are those of the release's own tests, so this needs root, sshd and a Node that runs TypeScript.
import { copyFileSync } from 'node:fs'
import { join } from 'node:path'

const support = name =>
  import(new URL(`test/support/machines/${name}.ts`, import.meta.resolve('putnext/package.json')))
const [{ TestCluster }, { startSshd }] = await Promise.all(['cluster', 'sshd'].map(support))

const cluster = await TestCluster.start(2)
try {
  await startSshd(cluster)
  copyFileSync(new URL('lab.yaml', import.meta.url), join(cluster.folder, 'lab.yaml'))
  cluster.machines[1].drop('lossy', 'udp length 700-900')
  const { code, stderr } = await cluster.run(
    'root',
    `set -e; putnext lab up lab.yaml --on ssh:m1,m2
    putnext lab record apart --seconds 8 -o lab.jsonl.gz & sleep 3
    putnext lab exec h1 -- sh -c 'head -c 30000 /dev/zero | nc -N -w 2 n2 7 >/dev/null; ping -4 -c 2 -W 0.1 -s 700 n2 || true'
    putnext lab fault impair h1--n2 --delay 1ms
    wait; putnext lab down apart`,
  )
  if (code !== 0) throw new Error(stderr)
  copyFileSync(join(cluster.folder, 'lab.jsonl.gz'), 'lab.jsonl.gz')
} finally {
  await cluster.stop()
}

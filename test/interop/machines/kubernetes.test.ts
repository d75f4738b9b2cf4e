/** A lab on real Kubernetes, started by a user who has only the rights that the guide gives. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { PACKAGE_ROOT } from '../../../src/stack/host/package-path.ts'
import { titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { TestCluster } from '../../support/machines/cluster.ts'
import { startKubernetes, untilSucceeds, withoutKubernetes } from '../../support/machines/kubernetes.ts'
import { releaseOnly } from '../../support/run-size.ts'

const LAB = `version: 1
name: short
nodes:
  n1: { services: [echo], machine: 1 }
  h1: { kind: linux, machine: 1 }
  h2: { kind: linux, machine: 2 }
  h3: { kind: linux, machine: 2 }
links:
  - { segment: lan, members: [n1, h1, h2] }
  - { endpoints: [h1, h3], impair: { delay: 20ms } }
`
const UP = [
  'putnext lab up short.yaml --on kubernetes --machines 2 --image localhost/putnext:1 --silence 120s',
  '--engine-option=--as=student --engine-option=--namespace=labs',
].join(' ')
const IS_EMPTY = 'left=$(kubectl --namespace=labs get jobs,pods --output=name) && [ -z "$left" ]'
/** The nodes are emulated, and so about twenty times slower than real ones. */
const STEP_MS = 900_000

const reason = releaseOnly() || withoutKubernetes()

describe.skipIf(reason !== '')(
  titleWithSkipReason('a lab on Kubernetes', reason),
  { timeout: STEP_MS },
  () => {
    let cluster: TestCluster

    async function run(command: string): Promise<string> {
      const { code, stdout, stderr } = await cluster.run('root', command)
      expect(code, `${command}\n${stdout}${stderr}`).toBe(0)
      return stdout
    }

    beforeAll(async () => {
      cluster = await TestCluster.start(0)
      await startKubernetes(cluster)
      writeFileSync(join(cluster.folder, 'short.yaml'), LAB)
      await run(`kubectl apply --filename="${join(PACKAGE_ROOT, 'docs/examples/kubernetes/labs.yaml')}"`)
      await untilSucceeds(cluster, 'kubectl --namespace=labs get serviceaccount default')
    }, STEP_MS)
    afterAll(() => cluster?.stop())

    it('comes up on two nodes, carries TCP, obeys a fault, and goes down', async () => {
      await run(UP)
      const { nodes } = JSON.parse(await run('putnext lab status short --json')).result.labs[0]
      expect(nodes.map(({ machine }: { machine: string }) => machine)).toEqual(['k1', 'k1', 'k2', 'k2'])
      expect(await run("putnext lab exec h3 -- sh -c '(echo hello; sleep 5) | nc n1 7'")).toBe('hello\n')

      const ping = `putnext lab exec h2 -- ping -4 -c 1 -W 5 -s 1400 ${nodes[0].addresses[0].split('/')[0]}`
      await run(ping)
      await run('putnext lab fault partition n1,h1 h2,h3')
      expect((await cluster.run('root', ping)).stdout).toContain('100% packet loss')
      await run('putnext lab down short')
      await untilSucceeds(cluster, IS_EMPTY)
    })

    it('leaves no pod when its launcher is killed', async () => {
      writeFileSync(join(cluster.folder, 'short.yaml'), LAB.replace('services: [echo]', 'kind: linux'))
      await run(UP)
      expect((await cluster.run('root', IS_EMPTY)).code).toBe(1)
      const first = await run('grep -m 1 pid /run/putnext/short/journal')
      await run(`kill -KILL ${JSON.parse(first).pid}`)
      await untilSucceeds(cluster, IS_EMPTY)
    })

    it('names the policy that forbids its pods', async () => {
      await run('kubectl label --overwrite namespace labs pod-security.kubernetes.io/enforce=baseline')
      const { code, stderr } = await cluster.run('root', `putnext lab prune; ${UP}`)
      expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining('violates PodSecurity') })
    })
  },
)

/** The engine `kubernetes`: one Job with a pod for each machine, and `kubectl exec` into each pod. */
import { setTimeout as delay } from 'node:timers/promises'
import { StackError } from '../../stack/base/errors.ts'
import type { CommandWords, Engine, EngineRequest, EngineTools } from './engine.ts'

const LABEL = 'putnext-lab'
const POLL_MS = 2_000
/** Longest time that a pod waits for its agent, and so for the other pods, in seconds. */
const POD_TIMEOUT_S = 600
const PID_FILE = '/dev/shm/agent'

/** The pod ends with its agent, so Kubernetes deletes the Job even if the launcher was killed. */
const POD_SCRIPT = `n=0; until [ -s ${PID_FILE} ]; do [ $((n += 1)) -le ${POD_TIMEOUT_S} ] || exit 1; sleep 1; done
while [ -e /proc/$(cat ${PID_FILE}) ]; do sleep 1; done`
const AGENT_SCRIPT = `echo $$ >${PID_FILE}; exec "$@"`

/** Reasons for which a container waits, and would go on waiting. */
const BAD_IMAGE = ['ErrImageNeverPull', 'InvalidImageName']
/** Reasons after which the kubelet tries again: after 10, 30 and 70 s. */
const FAILED_PULL = ['ErrImagePull', 'ImagePullBackOff']
/** Most polls in which a pod may have such a reason. */
const FAILED_PULL_POLLS = 80_000 / POLL_MS

type Kubectl = (...words: string[]) => CommandWords

interface PodManifest {
  readonly metadata: { readonly labels?: object; readonly annotations?: object }
  readonly spec: { readonly containers: readonly { readonly name: string }[] }
}

interface StatusReason {
  readonly reason?: string
  readonly message?: string
}

interface ListedPod {
  readonly metadata: { readonly name: string }
  readonly spec: { readonly nodeName?: string }
  readonly status: StatusReason & {
    readonly phase: string
    readonly conditions?: readonly StatusReason[]
    readonly containerStatuses?: readonly { readonly state: { readonly waiting?: StatusReason } }[]
  }
}

function plainPod(job: string, image: string): object {
  const labels = { [LABEL]: job }
  const apart = { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: labels } }
  const spec = {
    restartPolicy: 'Never',
    terminationGracePeriodSeconds: 1,
    automountServiceAccountToken: false,
    affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [apart] } },
    containers: [
      { name: 'agent', image, command: ['sh', '-c', POD_SCRIPT], securityContext: { privileged: true } },
    ],
  }
  return { apiVersion: 'v1', kind: 'Pod', metadata: { name: job, labels }, spec }
}

/** Applies the user's patch, and lets the server try one pod: a Job whose pods are forbidden would only wait. */
async function podTemplate(
  job: string,
  request: EngineRequest,
  kubectl: Kubectl,
  tools: EngineTools,
): Promise<PodManifest> {
  const { image, podPatch } = request
  const asJson = ['--filename=-', '--output=json']
  let input = JSON.stringify(plainPod(job, image!))
  if (podPatch !== undefined)
    input = await tools.run(kubectl('patch', '--local', ...asJson, `--patch=${podPatch}`), { input })
  const dryRun: PodManifest = JSON.parse(
    await tools.run(kubectl('create', '--dry-run=server', ...asJson), { input }),
  )
  const sidecar = dryRun.spec.containers.find(({ name }) => name !== 'agent')
  if (sidecar !== undefined)
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      `the lab's pods would get the container ${sidecar.name}, which could keep them running after the lab`,
      {
        hint: 'a pod may have only the container "agent"; --pod-patch can add the label or annotation that turns an injection off',
      },
    )
  const {
    metadata: { labels, annotations = {} },
    spec,
  }: PodManifest = JSON.parse(input)
  return { metadata: { labels: { ...labels, [LABEL]: job }, annotations }, spec }
}

/** @returns the reasons for which the Job has too few pods, such as a quota; null if the user may not read them */
async function failedCreations(job: string, kubectl: Kubectl, tools: EngineTools): Promise<string[] | null> {
  const selector = `--field-selector=involvedObject.name=${job},reason=FailedCreate`
  const text = await tools.run(kubectl('get', 'events', selector, '--output=json')).catch(() => null)
  const events: StatusReason[] | undefined = text === null ? undefined : JSON.parse(text).items
  // Each try has another pod's name.
  return events?.map(({ message = '' }) => message.replace(/pods "[^"]*"/, 'a pod')) ?? null
}

/** @returns the reason for which the pod does not run yet @throws StackError if it never will */
function reasonToWait({ metadata, status }: ListedPod, failedPulls: Map<string, number>): string {
  const waiting = status.containerStatuses?.[0]?.state.waiting
  const hasFailed = FAILED_PULL.includes(waiting?.reason ?? '')
  const polls = (failedPulls.get(metadata.name) ?? 0) + Number(hasFailed)
  failedPulls.set(metadata.name, polls)
  if (BAD_IMAGE.includes(waiting?.reason ?? '') || polls > FAILED_PULL_POLLS)
    throw new StackError('ERR_HOST', `the pod ${metadata.name} cannot get its image: ${waiting!.message}`, {
      hint: 'give --image an image that the nodes of the cluster can pull',
    })
  if (status.phase !== 'Pending')
    throw new StackError(
      'ERR_HOST',
      `the pod ${metadata.name} has ended: ${status.message ?? status.phase}`,
      {
        hint: `the image needs sh and sleep, and all pods must start within ${POD_TIMEOUT_S} s`,
      },
    )
  if (hasFailed) return `${waiting!.message}; the cluster tries again`
  const unscheduled = status.conditions?.find(({ reason }) => reason === 'Unschedulable')
  return unscheduled?.message ?? waiting?.reason ?? status.phase
}

async function untilRunning(
  job: string,
  count: number,
  kubectl: Kubectl,
  tools: EngineTools,
): Promise<ListedPod[]> {
  const list = kubectl('get', 'pods', `--selector=${LABEL}=${job}`, '--output=json')
  const [reported, failedPulls] = [new Set<string>(), new Map<string, number>()]
  let mayReadEvents = true
  for (let hadPods = false; ; await delay(POLL_MS, undefined, { signal: tools.signal })) {
    const pods: ListedPod[] = JSON.parse(await tools.run(list)).items
    if (hadPods && pods.length === 0)
      throw new StackError('ERR_HOST', "the lab's pods have ended before all of them ran", {
        hint: `the image needs sh and sleep, and all pods must start within ${POD_TIMEOUT_S} s`,
      })
    hadPods = pods.length > 0
    const pending = pods.filter(({ status }) => status.phase !== 'Running')
    if (pods.length === count && pending.length === 0) return pods
    const lines = pending.map(pod => `${pod.metadata.name}: ${reasonToWait(pod, failedPulls)}`)
    if (pods.length < count && mayReadEvents) {
      const reasons = await failedCreations(job, kubectl, tools)
      mayReadEvents = reasons !== null
      lines.push(
        ...(reasons ?? [
          `if pods stay missing, an administrator finds the reason in the events of the Job ${job}`,
        ]),
      )
    }
    for (const line of lines) {
      if (!reported.has(line)) tools.report(line)
      reported.add(line)
    }
  }
}

export const kubernetes: Engine = {
  takesImage: true,

  count({ count, image }) {
    if (count !== undefined && image !== undefined) return count
    throw new StackError('ERR_BAD_ARGUMENT', '--on kubernetes needs the number of machines and an image', {
      hint: 'add --machines N --image IMAGE; see docs/guides/machines.md#kubernetes',
    })
  },

  async acquire(request, tools) {
    const { count, options } = request
    const kubectl: Kubectl = (...words) => ['kubectl', ...options, ...words]
    const name = `putnext-${tools.id}`
    const template = await podTemplate(name, request, kubectl, tools)
    const spec = { parallelism: count, completions: count, backoffLimit: 0, ttlSecondsAfterFinished: 0 }
    const job = { apiVersion: 'batch/v1', kind: 'Job', metadata: { name }, spec: { ...spec, template } }
    tools.releaseWith(kubectl('delete', 'job', name, '--ignore-not-found', '--wait=false'))
    await tools.run(kubectl('create', '--filename=-'), { input: JSON.stringify(job) })

    const machines = (await untilRunning(name, count!, kubectl, tools)).map(({ metadata, spec }) => ({
      name: spec.nodeName!,
      command: (words: CommandWords) =>
        kubectl('exec', '--stdin', metadata.name, '--', 'sh', '-c', AGENT_SCRIPT, 'sh', ...words),
    }))
    return machines.sort((one, other) => one.name.localeCompare(other.name))
  },
}

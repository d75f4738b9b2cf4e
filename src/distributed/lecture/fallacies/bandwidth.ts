import { RpcClient, type RpcConnectOptions, type RpcError, rpcHandler } from '../../rpc/index.ts'
import { xdrOpaque, xdrVoid } from '../../rpc/xdr/index.ts'
import {
  type Ending,
  type Fallacy,
  formatSeconds,
  procedure,
  type Scene,
  sceneAddress,
  serveScene,
  sleep,
} from './scene.ts'

const SHOW = procedure('SHOW', 1, xdrOpaque(), xdrVoid)
const TIMES = 200
const PICTURE = new Uint8Array(10_000)
const INTERVAL_MS = 40
/** Greatest age of a picture, in ms: an older one is useless for steering. */
const AGE_MAX_MS = 1_000

/** The naive version: take a picture and send it, without checking whether the previous one has left. */
function sendPicture(screen: RpcClient): Promise<void> {
  return screen.call(SHOW, PICTURE)
}

/** Client options that fix the naive program: calls are refused instead of queued, so each picture sent is fresh. */
const NO_QUEUE = { maxInFlight: 2, maxWaiting: 0 }

async function show(scene: Scene, options: Partial<RpcConnectOptions>): Promise<Ending> {
  const { world, nodes, addresses, times = TIMES } = scene
  const server = await serveScene(
    nodes[1]!,
    rpcHandler(SHOW, () => {}),
  )
  const screen = await RpcClient.connect(nodes[0]!, {
    ...sceneAddress(addresses[1]!),
    transport: 'tcp',
    ...options,
  })
  const figures = { times, shown: 0, skipped: 0, noMemory: 0, late: 0, oldestMs: 0, waitingMax: 0 }
  const picture = async (): Promise<void> => {
    const takenMs = world.nowMs
    try {
      await sendPicture(screen)
      figures.shown++
      figures.oldestMs = Math.max(figures.oldestMs, world.nowMs - takenMs)
    } catch (error) {
      const { code } = error as RpcError
      figures[code === 'ERR_BUSY' ? 'skipped' : code === 'ERR_NO_BUFFERS' ? 'noMemory' : 'late']++
    }
  }
  try {
    const pictures: Promise<void>[] = []
    for (let time = 1; time <= times; time++) {
      pictures.push(picture())
      figures.waitingMax = Math.max(figures.waitingMax, screen.outstanding)
      await sleep(scene, INTERVAL_MS)
    }
    await Promise.all(pictures)
  } finally {
    screen.close()
    await server.close()
  }
  const { shown, skipped, noMemory, late, oldestMs, waitingMax } = figures
  const isHealthy = shown > 0 && noMemory + late === 0 && oldestMs <= AGE_MAX_MS
  const parts = [
    `${shown} were seen, up to ${formatSeconds(oldestMs)} after they were taken`,
    ...(skipped > 0 ? [`${skipped} were skipped`] : []),
    ...(noMemory > 0 ? [`${noMemory} found the memory full`] : []),
    ...(late > 0 ? [`${late} were given up`] : []),
  ]
  const text = `took ${times} pictures: ${parts.join('; ')}. At most ${waitingMax} waited at once`
  return { isWell: isHealthy, text, figures }
}

export const bandwidth: Fallacy = {
  statement: 'Bandwidth is infinite',
  belief: 'the network takes whatever a program sends, so it sends each picture as soon as it is taken',
  remedy: 'its client lets two pictures be under way, and refuses what would have to wait',
  naive: scene => show(scene, {}),
  ours: scene => show(scene, NO_QUEUE),
}

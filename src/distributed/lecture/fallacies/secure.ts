import { RpcClient, rpcHandler } from '../../rpc/index.ts'
import { xdrBool, xdrInt, xdrVoid } from '../../rpc/xdr/index.ts'
import { connectStore } from '../../store/client/remote.ts'
import { Leases } from '../../store/lease/index.ts'
import {
  type Ending,
  type Fallacy,
  procedure,
  type Scene,
  type SceneNode,
  sceneAddress,
  serveScene,
} from './scene.ts'

const LOCK = procedure('LOCK', 1, xdrVoid, xdrInt)
const OPEN = procedure('OPEN', 2, xdrInt, xdrBool)
const TIMES = 1_000

/** The naive version: any client that shows a lock's cookie holds the lock, and cookies are sequential. */
class NaiveLocks {
  private last = 0

  lock(): number {
    return ++this.last
  }

  open(cookie: number): boolean {
    return cookie >= 1 && cookie <= this.last
  }
}

function toOutcome(guesses: number, isOpen: boolean): Ending {
  const text = isOpen
    ? `opened the door for a forger, at guess number ${guesses}`
    : `refused all ${guesses} forged cookies; the door is shut`
  return { isWell: !isOpen, text, figures: { guesses, opened: Number(isOpen) } }
}

async function naive({ nodes, addresses, times = TIMES }: Scene): Promise<Ending> {
  const locks = new NaiveLocks()
  const server = await serveScene(
    nodes[2]!,
    rpcHandler(LOCK, () => locks.lock()),
    rpcHandler(OPEN, cookie => locks.open(cookie)),
  )
  const endpoint = { ...sceneAddress(addresses[2]!), transport: 'tcp' } as const
  const owner = await RpcClient.connect(nodes[0]!, endpoint)
  const forger = await RpcClient.connect(nodes[1]!, endpoint)
  try {
    await owner.call(LOCK, undefined)
    // The forger takes a lock of its own, to see what cookies look like.
    const own = await forger.call(LOCK, undefined)
    for (let guess = 1; guess <= times; guess++)
      if (await forger.call(OPEN, own - guess)) return toOutcome(guess, true)
    return toOutcome(times, false)
  } finally {
    owner.close()
    forger.close()
    await server.close()
  }
}

/** Guesses a cookie. Every second guess is close to the forger's own cookie. */
function forgeCookie(own: Uint8Array, guess: number, { runtime: { random } }: SceneNode): Uint8Array {
  if (guess % 2 === 0) return own.map(() => random.below(256))
  const [low, high] = [guess >> 1, guess >> 9]
  return own.map((byte, index) => byte - (index === 15 ? low : index === 14 ? high : 0))
}

async function ours({ nodes, addresses, times = TIMES }: Scene): Promise<Ending> {
  const address = addresses[2]!
  const owner = await connectStore(nodes[0]!, { address })
  const forger = await connectStore(nodes[1]!, { address })
  try {
    const lock = await new Leases(owner, nodes[0]!.runtime).acquire('door')
    const own = await forger.grant({ ttlMs: 600_000, savepoint: false })
    // A lease's number is not secret: it is listed with each key attached to the lease.
    const { lease } = (await forger.list('lease/door/')).values[0]!
    let guess = 1
    for (; guess <= times; guess++) {
      const holder = { lease, cookie: forgeCookie(own.cookie, guess, nodes[1]!) }
      await forger.put('door', 'open', { holder }).catch(() => {})
      if ((await owner.get('door')) !== null) return toOutcome(guess, true)
    }
    // Only the cookie authorizes a change, and the owner has the right one.
    await lock.store.put('door', 'shut')
    await lock.release()
    return toOutcome(times, false)
  } finally {
    await forger.close()
    await owner.close()
  }
}

export const secure: Fallacy = {
  statement: 'The network is secure',
  belief: 'nothing is ever forged, so the cookies of its locks are 1, 2, 3',
  remedy: 'the cookie of a lease is 16 random bytes, and the store looks at them before it changes anything',
  naive,
  ours,
}

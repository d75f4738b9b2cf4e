import { setTimeout as sleep } from 'node:timers/promises'

export async function ask(url, options) {
  return (await fetch(url, { ...options, signal: AbortSignal.timeout(3_000) })).json()
}

export const order = item => ask(`http://shop/${item}`).catch(() => sleep(30_000).then(() => order(item)))
export const list = () => order('')

/** Requests to the node that serves the page. */
import { batch, effect, type ReadonlySignal, signal } from '@preact/signals'

/** Time between two questions about a lab that runs, in ms. */
const POLL_MS = 100

/** The reason why the last action failed; null if it did not. */
export const problem = signal<string | null>(null)
export const isConnected = signal(true)

async function request<Answer>(path: string, init: RequestInit): Promise<Answer> {
  const response = await fetch(`api/${path}`, init)
  const answer = await response.json()
  if (response.ok) return answer
  throw new Error([answer.error.message, answer.error.hint].filter(Boolean).join(': '))
}

export function ask<Answer>(
  path: string,
  question: object = {},
  signal: AbortSignal | null = null,
): Promise<Answer> {
  return request(`${path}?q=${encodeURIComponent(JSON.stringify(question))}`, { signal })
}

/** Asks for an action. A refusal goes to {@link problem}. @returns true if it was done */
export async function act(path: 'happen' | 'pace' | 'plumb', body: object): Promise<boolean> {
  problem.value = null
  try {
    await request(path, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    })
    return true
  } catch (error) {
    problem.value = (error as Error).message
    return false
  }
}

/** The questions of this turn of the event loop. Each resolves to a function that shows its answer. */
let together: Promise<() => void>[] = []

/** Shows the answers to one click at once, so that the page is laid out and painted once. */
function showTogether(asked: Promise<() => void>): void {
  if (together.push(asked) > 1) return
  queueMicrotask(async () => {
    const all = Promise.all(together)
    together = []
    const shows = await all
    batch(() => {
      for (const show of shows) show()
    })
  })
}

/**
 * The latest answer to a question. It is asked again when a signal changes that one of the functions reads.
 * @param question - returns null if there is nothing to ask
 * @param repeats - returns true while the answer changes by itself
 */
export function answerTo<Answer>(
  path: string,
  question: () => object | null,
  repeats: () => boolean = () => false,
): ReadonlySignal<Answer | null> {
  const answer = signal<Answer | null>(null)
  effect(() => {
    const [asked, isRepeated] = [question(), repeats()]
    if (asked === null) return void (answer.value = null)
    let isCurrent = true
    const poll = (): void =>
      showTogether(
        ask<Answer>(path, asked).then(
          got => () => show(got),
          () => show,
        ),
      )
    const show = (got?: Answer): void => {
      if (!isCurrent) return
      isConnected.value = got !== undefined
      // An equal answer would make the page draw itself again.
      if (got !== undefined && JSON.stringify(got) !== JSON.stringify(answer.peek())) answer.value = got
      if (isRepeated || got === undefined)
        setTimeout(() => isCurrent && poll(), got === undefined ? 1_000 : POLL_MS)
    }
    poll()
    return () => void (isCurrent = false)
  })
  return answer
}

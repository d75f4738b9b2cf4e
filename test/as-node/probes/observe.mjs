// Small tools that turn what happens into JSON.

/** Returns the result of a call, or the code of its error. */
export async function outcome(call) {
  try {
    return await call()
  } catch (error) {
    return error.code ?? error.message
  }
}

/** Resolves to the first argument of the next such event. Unlike `once`, it does not reject on `error`. */
export const next = (emitter, event) => new Promise(resolve => emitter.once(event, resolve))

/** Returns a list that collects the names of these events as they come; for an error, its code. */
export function record(emitter, events, seen = []) {
  for (const event of events.split(' '))
    emitter.on(event, first => seen.push(first instanceof Error ? `${event} ${first.code}` : event))
  return seen
}

/** Resolves to all that a stream delivers until it ends or closes, followed by the code of an error. */
export function received(stream) {
  let text = ''
  stream.on('data', data => (text += data)).on('error', error => (text += `<${error.code}>`))
  return Promise.race([next(stream, 'end'), next(stream, 'close')]).then(() => text)
}

/** Returns a `lookup` function that finds these addresses for every name. */
export const lookupOf =
  (...addresses) =>
  (_name, options, callback) => {
    const all = addresses.map(address => ({ address, family: address.includes(':') ? 6 : 4 }))
    if (options.all) process.nextTick(callback, null, all)
    else process.nextTick(callback, null, all[0].address, all[0].family)
  }

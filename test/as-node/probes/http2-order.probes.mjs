// The order of HTTP/2's events. Node runs ticks and promises between the frames that arrive together.
import { text } from 'node:stream/consumers'
import { next, outcome, received, record } from './observe.mjs'
import { forEach, http2Pair, nextArguments, startHttp2 } from './web.mjs'

const LARGE = 'x'.repeat(200_000)

/** Calls `observe` with a new session, without and with TLS. */
const forEachSession = (tools, observe) =>
  forEach({ plain: false, TLS: true }, async isSecure => observe(await http2Pair(tools, {}, {}, isSecure)))

/** Notes each of a stream's events, and the tick and the promise after it, with whether the stream has closed. */
function trace(stream, events, seen = []) {
  const note = name => seen.push(stream.closed ? `${name} (closed)` : name)
  for (const event of events.split(' '))
    stream.on(event, () => {
      note(event)
      process.nextTick(note, `tick after ${event}`)
      queueMicrotask(() => note(`promise after ${event}`))
    })
  return seen
}

/** Ways for a server to answer. Each sends all its frames at once. */
const ANSWERS = {
  empty: stream => stream.respond({}, { endStream: true }),
  short: stream => {
    stream.respond()
    stream.end('short')
  },
  trailers: stream => {
    stream.respond({}, { waitForTrailers: true })
    stream.on('wantTrailers', () => stream.sendTrailers({ sum: 'x' })).end('short')
  },
  interim: stream => {
    stream.additionalHeaders({ ':status': 103 })
    ANSWERS.short(stream)
  },
  reset: stream => stream.on('error', () => {}).close(2),
}

export default [
  {
    title: 'a client sees the frames of a response one by one',
    covers: {},
    run: tools =>
      forEachSession(tools, ({ server, client }) =>
        forEach(ANSWERS, async answer => {
          server.once('stream', answer)
          const request = client.request()
          const seen = trace(request, 'headers response data trailers')
          await next(record(request, 'end error', seen) && request, 'close')
          return seen
        }),
      ),
  },
  {
    title: 'a server sees the frames of a request one by one',
    covers: {},
    run: tools =>
      forEachSession(tools, async ({ server, client }) => {
        const seen = []
        server.on('stream', stream => {
          const note = name => seen.push(`${name} ${stream.id}, ${stream.readableLength} bytes`)
          note('stream')
          process.nextTick(note, 'tick')
          queueMicrotask(() => note('promise'))
          stream.on('readable', () => stream.read() && note('read')).on('end', () => ANSWERS.empty(stream))
        })
        await Promise.all(
          ['one', 'three'].map(body => received(client.request({ ':method': 'PUT' }).end(body))),
        )
        return seen
      }),
  },
  {
    title: 'a body is read after awaiting the response',
    covers: {},
    run: tools =>
      forEachSession(tools, ({ server, client }) =>
        forEach({ short: 'short', large: LARGE }, async body => {
          server.once('stream', stream => stream.end(body))
          const request = client.request()
          await next(request, 'response')
          return [request.closed, await outcome(async () => (await text(request)).length)]
        }),
      ),
  },
  {
    title: 'listeners that are added after an await miss no event',
    covers: {},
    run: tools =>
      forEachSession(tools, async ({ server, client }) => {
        const request = client.request({ ':method': 'PUT' }, { waitForTrailers: true })
        request.on('wantTrailers', () => request.sendTrailers({ sum: 'up' })).end('body')
        const stream = await next(server, 'stream')
        const up = await next(stream.resume(), 'trailers')
        ANSWERS.trailers(stream)
        await next(request, 'response')
        const down = await next(request.resume(), 'trailers')
        await next(request, 'close')
        return [up.sum, down.sum]
      }),
  },
  {
    title: 'a pushed response is read after awaiting its stream',
    covers: {},
    run: tools =>
      forEachSession(tools, async ({ server, client }) => {
        server.on('stream', stream =>
          stream.pushStream({ ':path': '/pushed' }, (_, pushed) => {
            ANSWERS.short(pushed)
            ANSWERS.short(stream)
          }),
        )
        const body = received(client.request())
        const [pushed, headers] = await nextArguments(client, 'stream')
        await next(pushed, 'push')
        return [headers[':path'], pushed.closed, await outcome(() => text(pushed)), await body]
      }),
  },
  {
    title: 'a session starts and ends with the same events',
    covers: {
      'http2.Http2Session': 'on:connect on:close',
      'http2.ClientHttp2Session': 'on:connect',
      'http2.ServerHttp2Session': 'on:connect',
    },
    run: tools =>
      forEach({ plain: false, TLS: true }, async isSecure => {
        const { server, client, accepted } = await startHttp2(tools, {}, {}, isSecure)
        const ofServer = record(server, 'connection secureConnection session stream')
        server.on('session', session =>
          record(session, 'connect remoteSettings goaway error close', ofServer),
        )
        server.on('stream', ANSWERS.short)
        const ofClient = record(client, 'connect remoteSettings localSettings error close')
        const request = client.request()
        record(request, 'ready response end', ofClient)
        await next(request.resume(), 'close')
        client.close()
        await Promise.all([next(client, 'close'), next(await accepted, 'close')])
        // A second GOAWAY may or may not be read before the end.
        return { ofServer: [...new Set(ofServer)], ofClient }
      }),
  },
]

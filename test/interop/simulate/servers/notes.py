"""A small server on a Unix socket. The first line of a connection is its command."""
import asyncio
import os
import signal
import sys
import time


async def serve(reader, writer):
    command, _, argument = (await reader.readline()).decode().strip().partition(' ')
    if command == 'note':
        with open('notes', 'a+') as notes:
            notes.write(f'{argument} at {int(time.time()) % 86400}\n')
            notes.seek(0)
            writer.write(notes.read().encode())
    elif command == 'count':
        await asyncio.sleep(int(argument))
        writer.write(b'%d' % len(await reader.read()))
    elif command == 'send':
        for _ in range(int(argument)):
            writer.write(b'x' * 100_000)
            await writer.drain()
        print('sent')
    elif command == 'hold':
        await reader.read()
        print('released')
    elif command == 'stat':
        writer.write(b'%d' % os.stat('.').st_ctime_ns)
    elif command == 'orphan':
        # The shell sees a virtual id, but /proc has the real one.
        os.system("setsid sh -c 'cd -P /proc/self; pwd; exec sleep 1d' &")
    elif command == 'die':
        print('out of paper')
        os._exit(3)
    elif command == 'quit':
        asyncio.get_running_loop().call_later(float(argument), os._exit, 0)
    writer.close()


async def main():
    server = await asyncio.start_unix_server(serve, sys.argv[1])
    loop = asyncio.get_running_loop()

    def drain():
        # The socket's file stays, which newer versions of Python would remove.
        os.link(sys.argv[1], 'kept')
        server.close()
        os.rename('kept', sys.argv[1])
        loop.call_later(3, os._exit, 0)

    loop.add_signal_handler(signal.SIGHUP, drain)
    loop.add_signal_handler(signal.SIGUSR2, os._exit, 4)
    print('listening')
    await asyncio.Event().wait()


asyncio.run(main())

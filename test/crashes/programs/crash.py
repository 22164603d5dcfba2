"""Fails in the way that its argument names."""
import asyncio
import logging
import multiprocessing
import sys
import threading


def append_entry(how, index):
    if how == 'assert':
        assert index < 0, f'the log has a gap at {index}'
    if how == 'key':
        return {}[f'n{index}']
    if how == 'throw':
        raise OSError(28, 'No space left on device')
    if how == 'cause':
        try:
            append_entry('throw', index)
        except OSError:
            None.close()
    if how == 'task':
        asyncio.run(in_task(index))
    if how == 'group':
        asyncio.run(in_group(index))
    if how == 'fallback':
        try:
            append_entry('key', index)
        except KeyError:
            append_entry('throw', index)
    if how == 'broken':
        other = threading.Thread(target=append_entry, args=('fallback', index))
        other.start()
        other.join()
    if how == 'exit':
        append_entry('logged', index)
        sys.exit(f'entry {index} does not fit on the disk')
    if how in ('thread', 'child'):
        kind = threading.Thread if how == 'thread' else multiprocessing.Process
        other = kind(target=append_entry, args=('assert', index))
        other.start()
        other.join()
    if how == 'logged':
        try:
            append_entry('key', index)
        except KeyError:
            logging.exception('the peer did not answer')


async def fail(index):
    append_entry('assert', index)


async def in_task(index):
    asyncio.create_task(fail(index))
    await asyncio.sleep(0.01)


async def in_group(index):
    async with asyncio.TaskGroup() as group:
        group.create_task(fail(index))


if __name__ == '__main__':
    append_entry(sys.argv[1], len(sys.argv))

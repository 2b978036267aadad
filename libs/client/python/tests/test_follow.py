import json
import os
import pickle
import random
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from scripted import DENIED, HANG_SECONDS, Serve, Stream, urls

import conclave
from conclave import Client
from conclave._states import States

LARGE: dict[Any, Any] = {f"k{index}": "v" for index in range(1_500)}


def test_a_stream_resumes_on_the_next_server_without_its_incomplete_revision(serve: Serve) -> None:
    broken, resumed = Stream().send("reset", "put a 1", "put b 1", "sync one"), Stream()
    first, second = serve(broken), serve(resumed)
    staleness: list[bool] = []

    def on_stale(is_stale: bool) -> None:
        staleness.append(is_stale)
        if is_stale:
            resumed.send("heartbeat one", "delete b", "sync two")

    with Client(endpoints=urls(first, second)) as client:
        states = client.follow("", on_stale)
        kept = next(states)
        broken.send("put a 2", "error")
        assert (next(states), staleness) == ({"a": "1"}, [True, False])
        resumed.send("put x 1", "reset", "put c 1", "sync three")
        assert next(states) == {"c": "1"}
    assert kept == {"a": "1", "b": "1"}
    assert second.requests[0].headers["Last-Event-ID"] == "one"


def test_a_slow_program_gets_the_newest_complete_state_and_then_the_error(serve: Serve) -> None:
    stream = Stream().send("reset", "sync 0")
    server = serve(stream, DENIED)
    states = Client(endpoints=server.url).follow("")
    assert next(states) == {}
    stream.send(*(event for n in range(500) for event in (f"put a {n}", f"sync {n}")), "put a half").end()
    server.wait_for(2)
    assert next(states) == {"a": "499"}
    with pytest.raises(conclave.PermissionDenied):
        next(states)


def test_closing_the_client_or_leaving_the_loop_ends_the_stream(serve: Serve) -> None:
    server = serve(Stream().send("reset", "sync 0"), Stream())
    client = Client(endpoints=server.url)
    for _ in client.follow(""):
        break
    with ThreadPoolExecutor() as pool:
        loop = pool.submit(list, client.follow(""))
        server.wait_for(2)
        client.close()
        assert loop.result(HANG_SECONDS / 3) == []


def test_a_change_does_not_copy_a_large_state() -> None:
    states, previous, state, copies = States(), None, None, 0
    states.commit(LARGE, True)
    for index in range(100):
        states.commit({"k0": str(index)}, False)
        previous, state = state, states.take()
        assert state is not None
        copies += not hasattr(state, "was_seen")
        vars(state)["was_seen"] = True
    assert previous == {**LARGE, "k0": "98"}
    assert copies == 3
    assert json.loads(json.dumps(state)) == pickle.loads(pickle.dumps(state)) == {**LARGE, "k0": "99"}


def test_states_are_right_whether_the_program_keeps_drops_or_modifies_them() -> None:
    seed = int(os.environ.get("SEED", random.randrange(2**32)))
    print(f"SEED={seed}")
    randomness, states, model = random.Random(seed), States(), dict(LARGE)
    kept: list[tuple[Any, Any]] = []
    states.commit(LARGE, True)
    for step in range(500):
        for _ in range(randomness.randint(1, 3)):
            key, value = f"k{randomness.randrange(20)}", randomness.choice([None, str(step)])
            states.commit({key: value}, False)
            model[key] = value
            if value is None:
                del model[key]
        state = states.take()
        assert state is not None and state == model
        assert states.take() is None
        match randomness.randrange(10):
            case 0:
                kept.append((state, dict(model)))
            case 1:
                kept.append((state.items(), dict(model)))
            case 2:
                state["k999"] = "modified"
            case 3:
                state.pop("k999")
        assert all(dict(one) == copy for one, copy in kept[-3:])
    assert all(dict(one) == copy for one, copy in kept)

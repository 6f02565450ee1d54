"""The soak's verdict, on synthetic series. It needs no lab."""

import random

from soak.verdict import MIB, QUANTITIES, Count, Size, judge

YEAR = range(40)


def test_soak_verdict():
    """Slow growth fails. Noise, spikes, cycles, a single step and a history that fills do not."""
    assert Count().grows([40 + number // 20 for number in YEAR])
    assert Count().grows([40 + number // 15 + 9 * (number % 5 == 1) + 30 * (number == 12) for number in YEAR])
    assert not Count().grows([40 + min(number, 10) + 9 * (number % 5 == 1) + 30 * (number > 36) for number in YEAR])

    chance, memory = random.Random(1), Size(MIB)

    def series(shape, noise=0):
        return [20 * MIB + shape(number) + chance.gauss(0, noise) for number in YEAR]

    assert memory.grows(series(lambda number: 0.06 * 20 * MIB * number / 40))
    assert not memory.grows(series(lambda number: 0.04 * 20 * MIB * number / 40))
    for _ in range(10):
        assert memory.grows(series(lambda number: 0.08 * 20 * MIB * number / 40, noise=30_000))
        assert memory.grows(series(lambda number: 0.5 * 20 * MIB * number / 40, noise=500_000))
        assert not memory.grows(series(lambda number: 500_000 * min(number, 20), noise=300_000))
        assert not memory.grows(series(lambda number: MIB * (number % 5) + 9 * MIB * (number == 39), noise=100_000))
    assert sum(memory.grows(series(lambda _: 0, noise=2 * MIB)) for _ in range(200)) <= 4
    for step in range(21, 40, 3):
        assert not memory.grows(series(lambda number, step=step: 800_000 * (number >= step), noise=50_000))

    managers = QUANTITIES["manager's anonymous memory"]
    for _ in range(10):
        assert managers.grows(series(lambda number: 70_000 * number + 2 * MIB * (number % 5 in (1, 3)), noise=100_000))
        assert not managers.grows(series(lambda number: 2 * MIB * (number % 5 in (1, 3)), noise=100_000))

    # A round uploads 690 kB. A late vacuum that keeps them for a while passes, and a leak of a fifth fails.
    tables = QUANTITIES["shared volume's tables"]
    assert not tables.grows([3 * MIB + 690_000 * ((number > 30) + (number % 5 == 2)) for number in YEAR])
    assert tables.grows([3 * MIB + 690_000 * number // 5 for number in YEAR])
    juicefs = QUANTITIES["JuiceFS's memory"]
    assert not any(juicefs.grows(series(lambda _: 15 * MIB, noise=3 * MIB)) for _ in range(20))
    assert juicefs.grows(series(lambda number: 15 * MIB + 2 * MIB * number, noise=3 * MIB))

    samples = [{name: {"a": 5, "b": 5} for name in QUANTITIES} for _ in YEAR]
    for number, sample in enumerate(samples):
        sample["containers"] = {"a": number, "b": 40 - number}
        sample["images"]["b"] = number // 10
        sample["/run"]["a"] = 10_000 * number
    assert judge(samples)[1] == ["images", "/run, a"]

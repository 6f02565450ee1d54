import pytest
from volume_stacks import Stack


@pytest.fixture
def site(running_lab):
    return running_lab


@pytest.fixture
def stack(site):
    """For a lab of volume_lab.py, in place of its `Store`."""
    return Stack(site.stack, site.repository)

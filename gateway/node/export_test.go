package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"gongji/gateway/internal/cluster/generation"
	"gongji/gateway/internal/serving/service"
)

// Service is what stands behind the API.
func (n *Node) Service() *service.Service { return n.service }

// Metrics describes everything that the node measures, also what has no value yet.
func (n *Node) Metrics() prometheus.Collector { return n.registry }

// Generations returns the keeper of the node's history.
func (n *Node) Generations() *generation.Keeper { return n.generations }

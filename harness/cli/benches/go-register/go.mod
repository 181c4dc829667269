module register

go 1.27

require app v0.0.0

replace app => ../../../go
